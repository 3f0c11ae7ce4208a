package main

import (
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
)

// command runs a command line against a scene, and returns its exit code.
func command(t *testing.T, s *admintest.Scene, line string, in io.Reader, out, errs io.Writer) int {
	root := newRoot()
	root.SetIn(in)
	root.SetOut(out)
	root.SetErr(errs)
	root.SetArgs(append(strings.Fields(line), "--admin", s.Serve(t, admintest.Loopback, "")))
	return exitCodeOf(root.Execute())
}

func TestAUniqueEndpointNeedsNoUpstream(t *testing.T) {
	s := admintest.Busy()
	var out strings.Builder
	for _, line := range []string{"drain node2", "enable node2"} {
		if code := command(t, s, line, nil, &out, io.Discard); code != 0 {
			t.Errorf("%s: exit code %d", line, code)
		}
	}
	if out.String() != "emqx node2: draining\nemqx node2: enabled\n" || !slices.Equal(s.Calls(), []string{"drain emqx 10.0.0.12:1883", "enable emqx 10.0.0.12:1883"}) {
		t.Errorf("calls %q, output:\n%s", s.Calls(), &out)
	}
}

// explanationOf returns what `mqedge enable --admin edge:1` says about the endpoints that it has enabled.
func explanationOf(t *testing.T, c *admin.Client, enabled admin.Change) string {
	var errs strings.Builder
	cmd := newEnable()
	cmd.SetErr(&errs)
	must.Succeed(t, cmd.ParseFlags([]string{"--admin", "edge:1"}))
	printNotesAfterEnable(t.Context(), cmd, c, enabled)
	return errs.String()
}

func TestADoubtfulEndpointIsQuotedInItsDrainCommand(t *testing.T) {
	var out strings.Builder
	warnDoubtful(&out, maintenance.Change{Doubtful: []maintenance.Endpoint{{Upstream: "emqx", Endpoint: "[fd00::1]:1883"}}}, nil)
	if want := "mqedge drain emqx '[fd00::1]:1883' --wait"; !strings.Contains(out.String(), want) {
		t.Errorf("the warning is %q, want %q in it", &out, want)
	}
}

func TestEnableSaysWhenTheEndpointStaysOutOfUse(t *testing.T) {
	const terminating = "pod is terminating"
	pod := admin.Endpoint{Address: "10.0.0.1:1883", Name: "emqx-0", Up: true, Drained: true, Reason: terminating}
	other := admin.Endpoint{Address: "10.0.0.2:1883", Up: true}
	held := admin.Endpoint{Address: "10.0.0.3:1883", Up: true, Draining: true, Excluded: true, Reason: "cannot connect"}
	s := new(admintest.Scene)
	lost := admin.Endpoint{Address: "10.0.0.4:1883", Up: true}
	at := netip.MustParseAddrPort
	s.Now.Members = []gossip.Member{{Addr: at("10.0.0.4:7946")}, {Addr: at("10.0.0.2:7946")}, {Addr: at("10.0.0.2:7947"), Alive: true}}
	s.Now.Upstreams = []admin.Upstream{{Name: "emqx", Endpoints: []admin.Endpoint{pod, other, held, lost}}}
	c := admin.NewClient(s.Serve(t, admintest.Loopback, ""))
	for address, want := range map[string]string{
		pod.Address:   "note: emqx emqx-0 10.0.0.1:1883 is still draining: " + terminating + "\n",
		held.Address:  "note: emqx 10.0.0.3:1883 is withheld until it passes its checks: cannot connect\n",
		lost.Address:  "note: emqx 10.0.0.4:1883 gets clients only if it still runs; gossip cannot reach its host\n",
		other.Address: "The endpoint gets clients as they reconnect.\nTo move connected clients now: mqedge rebalance emqx --admin edge:1\n",
	} {
		var enabled admin.Change
		enabled.Endpoints = []maintenance.Endpoint{{Upstream: "emqx", Endpoint: address}}
		if got := explanationOf(t, c, enabled); got != want {
			t.Errorf("%s: %q", address, got)
		}
	}
}

func TestEnablePromisesNoClientsToAnEndpointThatIsGone(t *testing.T) {
	c := admin.NewClient(admintest.Busy().Serve(t, admintest.Loopback, ""))
	for situation, address := range map[string]string{"unused": "10.0.0.99:1883", "reused": "10.0.0.12:1883"} {
		var enabled admin.Change
		enabled.Endpoints = []maintenance.Endpoint{{Upstream: "emqx", Endpoint: address, Name: "old"}}
		want := "note: emqx old " + address + " is gone from this edge or unknown to it, and gets no clients here until it is listed or discovered\n"
		if got := explanationOf(t, c, enabled); got != want {
			t.Errorf("the text for the %s address is %q, want %q", situation, got, want)
		}
	}
}

func TestADryRunDrainsNothing(t *testing.T) {
	for _, test := range []struct {
		line, want string
		code       int
	}{
		{"drain node2 --dry-run --wait", "0 clients can move live; 0 will reconnect\n", 0},
		{"drain --host node2 --dry-run --json", `"reconnect": 0`, 0},
		{"drain node2 --json", "", exitUsage},
	} {
		s := admintest.Busy()
		var out, errs strings.Builder
		if code := command(t, s, test.line, nil, &out, &errs); code != test.code || len(s.Calls()) > 0 || !strings.Contains(out.String(), test.want) {
			t.Errorf("%s: exit code %d, calls %q, output:\n%s", test.line, code, s.Calls(), &out)
		}
	}
}

func TestInAScriptADrainOfTheLastEndpointNeedsYes(t *testing.T) {
	for _, line := range []string{"drain node2", "drain --host node2", "drain node2 --local", "drain node2 --force", "drain node2 --keep"} {
		s := admintest.Busy()
		s.Emptied = []string{"emqx"}
		code := command(t, s, line, strings.NewReader("yes\n"), io.Discard, io.Discard)
		if code != 1 || len(s.Calls()) > 0 {
			t.Errorf("%s: exit code %d, calls %q, want 1 and no call", line, code, s.Calls())
		}
		for _, accepted := range []string{line + " --yes", line} { // The second one repeats a drain that is in force.
			if code := command(t, s, accepted, nil, io.Discard, io.Discard); code != 0 {
				t.Errorf("%s: exit code %d, want 0", accepted, code)
			}
		}
	}
}

func TestOnATerminalADrainOfTheLastEndpointAsksFirst(t *testing.T) {
	for _, test := range []struct {
		line, typed     string
		last, isDrained bool
	}{
		{"drain node2", "y\n", true, true},
		{"drain node2", "\n", true, false},
		{"drain node2", "\x04", true, false},
		{"drain node2 --yes", "n\n", true, true},
		{"drain node2", "n\n", false, true},
	} {
		keyboard, tty, err := pty.Open()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _, _ = keyboard.Close(), tty.Close() })
		if _, err := keyboard.WriteString(test.typed); err != nil {
			t.Fatal(err)
		}
		s := admintest.Busy()
		if test.last {
			s.Emptied = []string{"emqx"}
		}
		if code := command(t, s, test.line, tty, tty, tty); (code == 0) != test.isDrained || (len(s.Calls()) > 0) != test.isDrained {
			t.Errorf("%+v: exit code %d, calls %q", test, code, s.Calls())
		}
	}
}

func TestCommandsThatAreNotSavedSaySo(t *testing.T) {
	for _, line := range []string{"drain node2", "enable node2", "route mqtts emqx 5%", "route mqtts emqx 5% --json", "kick dev-7 --for 1h"} {
		for _, unsaved := range []string{"", "set state_file"} {
			s := admintest.Busy()
			s.Unsaved = unsaved
			var errs strings.Builder
			code := command(t, s, line, nil, io.Discard, &errs)
			if code != 0 || strings.Contains(errs.String(), "note: ") != (unsaved != "") || !strings.Contains(errs.String(), unsaved) {
				t.Errorf("%s, unsaved %q: exit code %d, %q", line, unsaved, code, &errs)
			}
		}
	}
}

func TestTheEndpointsOfADrainedNodeLeadWithItsName(t *testing.T) {
	var change admin.Change
	change.Node = "node2"
	change.Endpoints = []maintenance.Endpoint{{Upstream: "emqx", Endpoint: "a:1"}, {Upstream: "ws", Endpoint: "a:2"}}
	var out strings.Builder
	printChange(&out, targetOf("", []string{"node2"}), change, "draining")
	if out.String() != "node2 emqx a:1: draining\nnode2 ws a:2: draining\n" {
		t.Error(&out)
	}
}
