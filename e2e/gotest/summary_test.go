package main

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// summaryOf returns the summary of a run with these events.
func summaryOf(t *testing.T, events ...event) *summary {
	var stream bytes.Buffer
	for _, e := range events {
		must.Succeed(t, json.NewEncoder(&stream).Encode(e))
	}
	return printEvents(io.Discard, &stream)
}

func wantLastLines(t *testing.T, s *summary, exitCode int, want string) {
	t.Helper()
	var out strings.Builder
	s.print(&out, exitCode)
	if out.String() != want {
		t.Errorf("printed:%s\nwant:%s", &out, want)
	}
}

func TestTheRunEndsWithALineForEachNeedAndTheVerdict(t *testing.T) {
	s := summaryOf(t,
		event{"start", "a", "", ""},
		event{"output", "a", "TestOne", "    a_test.go:1: NOT TESTED: nginx: not installed\n"}, event{"skip", "a", "TestOne", ""},
		event{"output", "a", "TestTwo", "    a_test.go:2: NOT TESTED: nginx: another detail\n"}, event{"skip", "a", "TestTwo", ""},
		event{"output", "a", "TestThree/x", "    a_test.go:3: NOT TESTED: curl: not installed\n"}, event{"skip", "a", "TestThree/x", ""},
		event{"pass", "a", "TestThree", ""}, event{"pass", "a", "", ""},
		event{"start", "untested", "", ""}, event{"skip", "untested", "", ""})
	wantLastLines(t, s, 0, `
NOT TESTED: curl: not installed (1 skipped)
NOT TESTED: nginx: not installed (2 skipped)
PASSED: 1 tests and subtests passed, 3 skipped
`)
}

func TestTheVerdictNamesWhatHasFailed(t *testing.T) {
	s := summaryOf(t,
		event{"start", "a", "", ""},
		event{"fail", "a", "TestOne/x", ""}, event{"fail", "a", "TestOne", ""}, event{"fail", "a", "TestOn", ""}, event{"fail", "a", "", ""},
		event{"start", "crashes", "", ""}, event{"pass", "crashes", "TestGood", ""}, event{"fail", "crashes", "", ""})
	wantLastLines(t, s, 1, `
FAILED: 1 tests and subtests passed, 0 skipped, 3 failed:
  a TestOn
  a TestOne/x
  crashes (a compiler error, a crash, a timeout or a leak: see above)
`)
}

func TestTheVerdictRepeatsTheBeginningOfAFailure(t *testing.T) {
	s := summaryOf(t,
		event{"start", "a", "", ""},
		event{"output", "a", "TestLong", "    a_test.go:1: the cause\n"},
		event{"output", "a", "TestLong", "    a_test.go:2: " + strings.Repeat("x", 300) + "\n"},
		event{"output", "a", "TestLong", strings.Repeat("        a line of the log\n", 100)}, event{"fail", "a", "TestLong", ""},
		event{"output", "a", "TestShort", "    a_test.go:3: got 1, want 2\n"},
		event{"output", "a", "TestShort", "--- FAIL: TestShort (0.00s)\n"}, event{"fail", "a", "TestShort", ""},
		event{"fail", "a", "", ""})
	wantLastLines(t, s, 1, `
FAILED: 0 tests and subtests passed, 0 skipped, 2 failed:
  a TestLong
      a_test.go:1: the cause
      a_test.go:2: `+strings.Repeat("x", 187)+`
      a line of the log
      a line of the log
      a line of the log
  a TestShort
      a_test.go:3: got 1, want 2
`)
}

func TestAFailureOfGoTestItselfIsNoPass(t *testing.T) {
	wantLastLines(t, summaryOf(t), 2, "\nFAILED: 0 tests and subtests passed, 0 skipped, and go test ended with the exit code 2\n")
}
