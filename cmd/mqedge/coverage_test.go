package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/problem"
)

func TestAMissedEdgeIsNamedLastAndKeepsTheExitCode(t *testing.T) {
	s := admintest.Busy()
	s.Now.Drains.Unreachable = []string{"edge-3"}
	var covered coverageWarnings
	if on := covered.actualScope(t.Context(), admin.NewClient(s.Serve(t, admintest.Loopback, "")), maintenance.AllEdges); on == maintenance.AllEdges {
		t.Errorf("the command claims %s", on)
	}
	for _, test := range []struct {
		err  error
		want string
	}{{nil, ""}, {&failure{exitTimeout, errors.New("late")}, "mqedge: late\n"}, {&failure{code: exitNotBack}, ""}} {
		var text strings.Builder
		cmd := new(cobra.Command)
		cmd.SetErr(&text)
		code := exitCodeOf(covered.printWarnings(cmd, &text, test.err))
		if code != exitCodeOf(test.err) || !strings.HasPrefix(text.String(), test.want+"warning: edge edge-3 ") {
			t.Errorf("after the error %v, the exit code is %d, and the text is %q", test.err, code, &text)
		}
	}
}

func TestAnEdgeThatCannotJoinWarnsButADeadAgentIsNoMissedEdge(t *testing.T) {
	for subject, want := range map[string]int{gossip.AloneSubject: 1, "gossip member agent": 0} {
		if got := warningsFor(admin.Status{Attention: []admin.Problem{problem.New(problem.MemberUnreachable, subject, "")}}); len(got) != want {
			t.Errorf("the warnings for a problem of %s are %q, want %d", subject, got, want)
		}
	}
}

func TestTheCommandThatForgetsAMissedEdgeQuotesItsName(t *testing.T) {
	var s admin.Status
	s.Drains.Unreachable = []string{"edge (old)"}
	if got, want := strings.Join(warningsFor(s), "\n"), "mqedge forget 'edge (old)'"; !strings.HasSuffix(got, want) {
		t.Errorf("warning = %q, want it to end with %q", got, want)
	}
}
