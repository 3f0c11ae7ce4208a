package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestShellsCompleteWhatTheRunningProcessHas(t *testing.T) {
	t.Parallel()
	a, b := startFake(t, acknowledge), startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(a.address(), b.address())))
	for _, id := range []string{"dev-7", "dev-8", "sensor"} {
		mustConnect(t, e.addr("mqtt"), nil, id)
	}
	for _, test := range []struct {
		words      []string // the last one is typed by half
		want, more string   // the beginning of the only line, or of one of them
	}{
		{[]string{"drain", ""}, "emqx\t", ""},
		{[]string{"drain", "emqx", ""}, a.address() + "\temqx, up", b.address()},
		{[]string{"drain", "emqx", a.address(), ""}, "", ""},
		{[]string{"enable", "em"}, "emqx\t", ""},
		{[]string{"kick", "dev-"}, "dev-7\t", "dev-8\t"},
		{[]string{"kick", "sen"}, "sensor\t", ""},
		{[]string{"route", ""}, "mqtt\t", ""},
		{[]string{"connections", "--client-id", "dev-8"}, "dev-8\t", ""},
		{[]string{"connections", "--listener", "m"}, "mqtt\t", ""},
		{[]string{"connections", "--endpoint", a.address()[:5]}, a.address(), b.address()},
	} {
		last := len(test.words) - 1
		words := append([]string{"__complete", test.words[0], "--admin", e.admin}, test.words[1:last]...)
		out, _, code := run(t, append(words, test.words[last])...)
		var lines []string
		for line := range strings.Lines(out) {
			if !strings.HasPrefix(line, ":") { // what the shell should do with them
				lines = append(lines, line)
			}
		}
		count := 0
		for _, want := range []string{test.want, test.more} {
			if want != "" {
				count++
			}
		}
		if code != 0 || len(lines) != count || !strings.Contains(out, test.want) || !strings.Contains(out, test.more) {
			t.Errorf("%q: %d %q", test.words, code, out)
		}
	}
}

func TestCommandsDoWhatSignalsDo(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	log := filepath.Join(t.TempDir(), "access.log")
	e := newEdge(t, reservedAdmin(t)+fmt.Sprintf(`
access_log: {path: %s}
drain: {over: 0s, deadline: 10s}
listeners: {mqtt: {bind: 127.0.0.1:0, upstream: emqx}}
upstreams: {emqx: {endpoints: %s}}
`, log, endpoints(node.address())))
	e.launch()
	e.awaitReady()
	mustConnect(t, e.addr("mqtt"), nil, "one")

	must.Succeed(t, os.Rename(log, log+".1"))
	if out, errs, code := run(t, "reopen", "--admin", e.admin); code != 0 || out != "reopened\n" {
		t.Errorf("%d %s%s", code, out, errs)
	}
	if _, err := os.Stat(log); err != nil {
		t.Error(err)
	}
	must.Succeed(t, os.Remove(log))
	must.Succeed(t, os.Mkdir(log, 0o755))
	if _, errs, code := run(t, "reopen", "--admin", e.admin); code != 1 || !strings.Contains(errs, "is a directory") {
		t.Errorf("%d %s", code, errs)
	}
	if out, errs, code := run(t, "stop", "--admin", e.admin); code != 0 || out != "stopped\n" || strings.Contains(errs, "note:") {
		t.Errorf("%d %s%s", code, out, errs)
	}
	if code := e.exit(); code != 0 {
		t.Errorf("it ended with %d", code)
	}
}
