package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
)

func acmeScene() *admintest.Scene {
	s := admintest.Busy()
	s.Clients = []proxy.Connection{{ClientID: "acme-1", Username: "acme"}, {ClientID: "acme-2", Username: "acme"}, {ClientID: "other"}}
	return s
}

func TestInAScriptAKickChangesOnlyWhatItIsToldTo(t *testing.T) {
	for _, test := range []struct {
		line, output, call string
		code               int
	}{
		{"kick acme-1", "kicked 1\n", "kick acme-1", 0},
		{"kick acme-1 --dry-run", "1 connection matches\n", "", 0},
		{"kick acme-* --for 1h", "--client-id-prefix", "block acme-* 1h0m0s", 0},
		{"kick --username acme", "2 connections match\n", "", exitUsage},
		{"kick --username acme --dry-run --yes --json", `"matching": 2`, "", 0},
		{"kick --username acme --yes --local", "kicked 2\n", "kick local username=acme 0s", 0},
		{"kick --username nobody --yes", "kicked 0\n", "kick username=nobody 0s", exitFailed},
		{"kick --username nobody --yes --for 1h", "blocked until", "kick username=nobody 1h0m0s", 0},
		{"kick --undo --address 10.0.0.9/24", "can connect again", "unblock address=10.0.0.0%2F24", 0},
	} {
		s := acmeScene()
		var both strings.Builder
		code := command(t, s, test.line, strings.NewReader("yes\n"), &both, &both)
		if code != test.code || strings.Join(s.Calls(), ", ") != test.call || !strings.Contains(both.String(), test.output) {
			t.Errorf("%s: exit code %d, calls %q, output:\n%s", test.line, code, s.Calls(), &both)
		}
	}
}

func TestOnATerminalOnlyAKickWithFiltersAsks(t *testing.T) {
	for _, test := range []struct {
		line, typed string
		kicked      bool
	}{{"kick --username acme --for 1h", "y\n", true}, {"kick --username acme", "\n", false}, {"kick --username acme --yes", "n\n", true}, {"kick acme-1", "n\n", true}} {
		keyboard, tty, err := pty.Open()
		must.Succeed(t, err)
		t.Cleanup(func() { _, _ = keyboard.Close(), tty.Close() })
		must.Value(keyboard.WriteString(test.typed))(t)
		s := acmeScene()
		if code := command(t, s, test.line, tty, tty, tty); (code == 0) != test.kicked || (len(s.Calls()) > 0) != test.kicked {
			t.Errorf("%+v: exit code %d, calls %q", test, code, s.Calls())
		}
	}
}

func TestAKickThatAnEdgeHasNotConfirmedIsNoSuccess(t *testing.T) {
	for _, state := range []maintenance.ReportState{maintenance.TooOld, maintenance.Silent, maintenance.Upgrading} {
		s := acmeScene()
		s.OtherEdges = []maintenance.EdgeKick{{Edge: "edge-9", State: state}}
		var out strings.Builder
		code := command(t, s, "kick --username acme --yes", nil, &out, &out)
		if code != exitUnreported || !strings.Contains(out.String(), "unknown on edge-9") || !slices.Equal(s.Calls(), []string{"kick username=acme 0s"}) {
			t.Errorf("%s: exit code %d, calls %q, output:\n%s", state, code, s.Calls(), &out)
		}
	}
}
