package main

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/admin/terminal"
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
