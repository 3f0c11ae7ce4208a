package e2e

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestLongARollingRestartRefusesToLeaveClientsOnAnUnnamedPortOfItsNode(t *testing.T) {
	t.Parallel()
	s := newRollingSite(t)
	s.startEdges(s.member(), s.member(s.n1.ws+`", node: n1`, s.n1.ws+`"`))
	s.awaitVerdicts("passes", 3)
	s.connect("ws")
	s.roll("n2 n1").wantExit(1, s.n1.ws, "host-2", nothingDrained)
	s.roll("n2 n1 --dry-run --ignore " + s.n1.ws).wantExit(0)
}

func TestLongARollingRestartGivesClientsOfProtocolTCPTimeToReconnect(t *testing.T) {
	t.Parallel()
	s := newRollingSite(t)
	wsEndpoints := `endpoints: [{address: "` + s.n1.ws
	s.startEdges(s.member(), s.member("protocol: mqtt_ws", "protocol: tcp", "move: live, "+wsEndpoints, wsEndpoints))
	s.awaitVerdicts("passes", 3)
	s.connect("ws")
	j := s.roll("n1 --over 0 --return-timeout 1s")
	s.script.awaitCall(j, "n1")
	s.script.exit(1)
	j.wantExit(1, "protocol tcp 1s to reconnect")
}

func TestLongARollingRestartDoesNotClaimADrainThatHasEnded(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	j := s.roll("n1")
	s.script.awaitCall(j, "n1")
	s.first.command("enable", "n1")
	s.script.exit(1)
	j.wantExit(1, "n1 is not drained")
	j.follow("mqedge drain").wantExit(0)
	s.finish(j.follow("mqedge rolling-restart"), s.n1)
}

func TestLongARollingRestartSaysHowToContinueIfNobodyReadsItsOutput(t *testing.T) {
	t.Parallel()
	s := startRollingSite(t)
	reader, writer, err := os.Pipe()
	must.Succeed(t, err)
	reader.Close()
	defer writer.Close()
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), mqedge, "rolling-restart", "--admin", s.first.admin, "n1", "--", "false")
	cmd.Stdout, cmd.Stderr = writer, &errs
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != 1 || !strings.Contains(errs.String(), "--resume n1") {
		t.Errorf("the command ends with %v and %q, want exit code 1 and the command to continue", err, &errs)
	}
}
