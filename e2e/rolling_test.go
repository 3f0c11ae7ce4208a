package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/mqedge/mqedge/internal/test/must"
)

// awaitRebalance waits until a node has clients in both upstreams.
func (n *standInNode) awaitRebalance() {
	n.t.Helper()
	eventually(n.t, func() string {
		if tcp, ws := n.devices("tcp"), n.devices("ws"); tcp == 0 || ws == 0 {
			return fmt.Sprintf("%s has %d TCP and %d WebSocket clients, want some of both", n.name, tcp, ws)
		}
		return ""
	})
}

func TestARollingRestartKeepsTheClientsOfBothEdgesConnected(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	underTraffic(append(s.connect("tcp"), s.connect("ws")...), func() {
		j := s.roll("n2=root@host_2.example:22 n1 n3=instance-3")
		s.restart(j, "root@host_2.example:22", s.n2)
		s.restart(j, "n1", s.n1)
		s.restart(j, "instance-3", s.n3)
		j.wantExit(0, "3 of 3")
		if out := j.output(); strings.Contains(out, "warning") || strings.Contains(out, "\x1b") || strings.Contains(out, "rebalance hooks") {
			t.Errorf("the output has a warning, an escape sequence, or an upstream without the nodes: %q", out)
		}
		s.awaitDrained()
		j.follow("mqedge rebalance emqx").wantExit(0)
		j.follow("mqedge rebalance ws").wantExit(0)
	})
}

func TestLongARollingRestartStopsAtAFailingCommandAndSaysHowToContinueOrGiveUp(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	failAt := func(j *job, value string, n *standInNode) {
		s.script.awaitCall(j, value)
		s.script.exit(255)
		j.wantExit(1, "script ends with 255", "status 255")
		s.awaitDrained(n)
	}
	j := s.roll("n1=one n2=two n3=three --over 0s --timeout 1h --return-timeout 0")
	failAt(j, "one", s.n1)

	j = j.follow("mqedge rolling-restart")
	s.restart(j, "one", s.n1)
	failAt(j, "two", s.n2)

	j = j.follow("mqedge rolling-restart") // It must omit the node that has been restarted.
	failAt(j, "two", s.n2)

	j.follow("mqedge enable").wantExit(0)
	s.awaitDrained()
}

func TestLongARollingRestartMovesNobodyInADryRunAndRebalancesOnRequest(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	var devices []*liveDevice
	for range 2 {
		devices = append(append(devices, s.connect("tcp")...), s.connect("ws")...)
	}
	before := s.n1.devices("tcp")
	s.roll("n1=instance_1 n2=instance_2 --rebalance --dry-run").wantExit(0, "instance_1", "instance_2", "dry run")
	s.awaitDrained()
	if got := s.n1.devices("tcp"); got != before {
		t.Errorf("n1 has %d clients after the dry run, want %d", got, before)
	}

	s.finish(s.roll("n1 --rebalance"), s.n1)
	s.n1.awaitRebalance()
	underTraffic(devices, func() {})
}

func TestLongAnInterruptedRollingRestartLeavesItsNodeDrained(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.roll("n1 n2")
	s.script.awaitCall(j, "n1")
	j.interrupt()
	j.wantExit(1, "interrupt", "--resume")
	s.awaitDrained(s.n1)
	j.follow("mqedge enable").wantExit(0)
	s.awaitDrained()

	s.crowd()
	j = s.roll("n2 n1 --over 1h")
	s.awaitDrained(s.n2)
	j.interrupt()
	j.wantExit(1, "interrupt", "--resume")
	s.awaitDrained(s.n2)
	j.follow("mqedge enable").wantExit(0)
	s.awaitDrained()
}

func TestLongARollingRestartShowsItsProgressInATerminalUntilCtrlC(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	const asksForPassword = `read -r password; echo "{} got $password"` // As ssh and sudo do.
	cmd := exec.Command(mqedge, "rolling-restart", "--admin", s.first.admin, "n1", "n2", "--", "sh", "-c", asksForPassword)
	terminal := startInTerminal(t, cmd, pty.Winsize{Rows: 24, Cols: 80})
	must.Value(terminal.pty.WriteString("first\nsecond\n"))(t)
	terminal.shows("n1 got first")
	terminal.shows("n1 has not restarted")
	terminal.shows("\r\x1b[K") // The line of progress is replaced.
	s.n1.restartIn(s.brokers)

	terminal.shows("n2 has not restarted")
	must.Value(terminal.pty.WriteString("\x03"))(t)
	terminal.shows("1 of 2")
	terminal.shows("mqedge enable n2")
	if finishes(t, "the command", func() { cmd.Wait() }) && cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("the command ended with %v, want exit code 1", cmd.ProcessState)
	}
	s.awaitDrained(s.n2)
}

func TestLongARollingRestartWithoutGossipCoversOneEdgeAndCanTimeOut(t *testing.T) {
	t.Parallel()
	s := newRollingSite(t)
	s.first = startUpgradable(t, s.config())
	s.first.awaitVerdicts("emqx", "passes", 3)
	j := s.roll("n1")
	j.awaitLine("only this edge")
	s.finish(j, s.n1)

	// Neither command restarts the node. The result is the same if a busy host makes an earlier step time out.
	for _, command := range []string{"true", "sleep 3600"} {
		s.first.begin("rolling-restart n2 n3 --timeout 2s -- "+command).wantExit(3, "--resume")
		s.first.awaitCommandedDrain(s.n2.tcp, true)
		s.first.awaitCommandedDrain(s.n3.tcp, false)
		s.first.command("enable", "n2")
	}
}

func TestLongARollingRestartWithoutArgumentsPrintsALineForAllNodes(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.first.begin("rolling-restart")
	j.wantExit(2, "at least one NODE")

	// The script takes the place of ssh, and must get the host of each node.
	line := regexp.MustCompile(`(?m)^  (mqedge rolling-restart .* --) ssh ('\{\}') systemctl restart emqx$`).FindStringSubmatch(j.output())
	if line == nil {
		t.Fatalf("the error has no line with ssh:\n%s", j.output())
	}
	j = startLine(t, line[1]+" "+s.script.command()+" "+line[2])
	for _, n := range s.nodes() {
		s.restart(j, n.host, n)
	}
	j.wantExit(0, "3 of 3")
}
