package main

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

func TestResultsArePrintedWhenTheyAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out testlog.Buffer
		r, w := io.Pipe()
		defer w.Close()
		go printEvents(&out, r)
		seen := ""
		expect := func(want string, events ...event) {
			t.Helper()
			for _, e := range events {
				must.Succeed(t, json.NewEncoder(w).Encode(e))
			}
			synctest.Wait()
			if got := strings.TrimPrefix(out.String(), seen); got != want {
				t.Errorf("printed %q, want %q", got, want)
			}
			seen = out.String()
		}

		expect("a.go:1: undefined\n", event{"build-output", "", "", "a.go:1: undefined\n"})
		expect("",
			event{"start", "slow", "", ""}, event{"output", "slow", "TestBad", "=== RUN   TestBad\n"}, event{"output", "slow", "TestBad", "wrong\n"},
			event{"output", "slow", "TestGood", "a detail\n"}, event{"pass", "slow", "TestGood", ""})
		expect("ok  \tquick\n",
			event{"start", "quick", "", ""}, event{"output", "quick", "", "PASS\n"}, event{"output", "quick", "", "ok  \tquick\n"}, event{"pass", "quick", "", ""})
		expect("wrong\n", event{"fail", "slow", "TestBad", ""})
		time.Sleep(maxSilence)
		expect("...\tslow\tis running, 1 passed so far\n")
		expect("panic: timeout\nFAIL\tslow\n",
			event{"output", "slow", "TestHangs", "panic: timeout\n"}, event{"output", "slow", "", "FAIL\tslow\n"}, event{"fail", "slow", "", ""})
	})
}
