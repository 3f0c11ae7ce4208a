package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestUpgradeSaysIfItHasRestartedAnotherVersionThanItsOwn(t *testing.T) {
	for name, test := range map[string]struct{ before, after, program, want string }{
		"a program at another path": {"1", "1", "/usr/bin/mqedge", "mqedge 2, which does NOT serve. To upgrade to it, install it as /usr/bin/mqedge,"},
		"an edge without a path":    {"1", "1", "", "in place of the edge's program file, or start a container"},
		"an upgrade":                {"1", "2", "/usr/bin/mqedge", ""},
		"the way back":              {"2", "1", "/usr/bin/mqedge", ""},
		"a restart":                 {"2", "2", "/usr/bin/mqedge", ""},
	} {
		var out strings.Builder
		u := terminal.Upgraded{Before: admin.Version{Version: test.before}, After: admin.Version{Version: test.after, Program: test.program}}
		noteUnusedVersion(&out, u, "2")
		got := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestUpgradeAlsoAsksAtTheAddressInTheNamedFile(t *testing.T) {
	for bind, want := range map[string]string{"0.0.0.0:9906": "127.0.0.1:9906", "": "", "127.0.0.1:0": ""} {
		file := filepath.Join(t.TempDir(), "edge.yaml")
		must.Succeed(t, os.WriteFile(file, []byte("admin: {bind: '"+bind+"'}"), 0o600))
		var f adminFlags
		f.add(new(cobra.Command))
		must.Succeed(t, f.cmd.ParseFlags([]string{"-c", file, "--admin", "127.0.0.1:9905"}))
		present, err := f.client()
		must.Succeed(t, err)
		got := ""
		if next := f.clientAfterUpgrade(present); next != nil {
			got = next.Addr()
		}
		if got != want {
			t.Errorf("admin.bind %q: got %q, want %q", bind, got, want)
		}
	}
}

func TestAnUnsupportedEdgeGetsOneRefusalThatNamesTheUpgradeSteps(t *testing.T) {
	var changes atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/status":
			io.WriteString(w, `{"version":{"version":"0.1"},"ready":true}`)
		case "/api/v1/upgrade", "/api/v1/stop":
			changes.Add(1)
		default:
			http.Error(w, `{"error":"there is nothing at this path"}`, http.StatusNotFound)
		}
	}))
	defer server.Close()
	addr := server.Listener.Addr().String()
	want := "the mqedge at " + addr + " is too old for this program: use its own program, " +
		"and upgrade it with the steps for older builds in CHANGELOG.md"
	for _, line := range []string{"upgrade", "stop", "status", "forget host3"} {
		var out strings.Builder
		root := newRoot()
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs(append(strings.Fields(line), "--admin", addr))
		if err := root.Execute(); exitCodeOf(err) != exitFailed || err.Error() != want || out.Len() > 0 {
			t.Errorf("%s: the error is %v after the output %q, want only %q", line, err, &out, want)
		}
	}
	if n := changes.Load(); n > 0 {
		t.Errorf("the edge got %d requests to upgrade or stop, want none", n)
	}
}
