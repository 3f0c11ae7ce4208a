package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheCommandsAfterAFailureFitTheStateOfTheNode(t *testing.T) {
	const (
		flags  = "--return-timeout 0s --max-absent-percent 0.5 --ignore n9 --rebalance --admin edge:1"
		rest   = "n2 n3=host3 " + flags + " -- ssh '{}' 'a && b'\n"
		again  = "mqedge rolling-restart " + rest
		resume = "mqedge rolling-restart --resume " + rest
	)
	for situation, test := range map[string]struct {
		stage restartStage
		lost  int
		want  string
	}{
		"not drained":   {stageUntouched, 0, again},
		"not restarted": {stageDrained, 0, resume + "mqedge enable n2 --admin edge:1\n"},
		"restarted":     {stageCommanded, 0, resume + "mqedge enable n2 --wait --admin edge:1\n"},
		"drain ended":   {stageEnabledAgain, 0, "mqedge drain n2 --admin edge:1\n" + resume},
		"sessions lost": {stageDrained, 1, "mqedge enable n2 --wait --admin edge:1 && " + again + "mqedge enable n2 --admin edge:1\n"},
	} {
		var errs, got strings.Builder
		cmd := newRollingRestart()
		cmd.SetErr(&errs)
		must.Succeed(t, cmd.ParseFlags(strings.Fields("--resume "+flags)))
		n := &nodeRestart{name: "n2", stage: test.stage}
		n.drain.wait.latest.Lost = test.lost
		r := rollingRestart{command: rolling.Command{"ssh", "{}", "a && b"}}
		r.printRecovery(cmd, n, []rolling.Node{{Name: "n2", Value: "n2"}, {Name: "n3", Value: "host3"}})
		for line := range strings.Lines(errs.String()) {
			if command, isCommand := strings.CutPrefix(line, "  "); isCommand {
				got.WriteString(command)
			}
		}
		if got.String() != test.want {
			t.Errorf("%s: the commands are\n%swant\n%s", situation, &got, test.want)
		}
	}
}

func TestTheSummaryCountsOnlyTheAbsentClientsThatWereGivenUp(t *testing.T) {
	var restarts []*nodeRestart
	for _, absent := range []int{1, 0, 2, 40} { // The last node has stopped the command, so its clients still have their sessions.
		n := new(nodeRestart)
		n.drain.wait.overdue = absence{absent: absent, clients: 100, limit: defaultMaxAbsent}
		restarts = append(restarts, n)
	}
	if got, want := summaryOf(restarts, time.Minute), ". 3 clients did not come back"; !strings.Contains(got, want) {
		t.Errorf("the summary is %q, want %q in it", got, want)
	}
	if got := summaryOf(restarts[1:2], time.Minute); strings.Contains(got, "come back") {
		t.Errorf("without absent clients, the summary is %q", got)
	}
}

func TestTheRecoverySaysToWaitForARebootOnceTheCommandHasRun(t *testing.T) {
	for _, started := range []bool{false, true} { // A run with --resume has the same stage before it starts the command.
		var errs strings.Builder
		cmd := newRollingRestart()
		cmd.SetErr(&errs)
		new(rollingRestart).printRecovery(cmd, &nodeRestart{name: "n2", stage: stageCommanded, commandStarted: started}, []rolling.Node{{Name: "n2", Value: "host2"}})
		beforeCommands, _, _ := strings.Cut(errs.String(), "  mqedge ")
		if strings.Contains(beforeCommands, "reboot") != started {
			t.Errorf("the advice is\n%swant a warning about a reboot before the commands: %v", &errs, started)
		}
	}
}

func TestATimeoutSaysThatTheCommandMayStillBeRunning(t *testing.T) {
	cmd := newRollingRestart()
	cmd.SetOut(io.Discard)
	n := &nodeRestart{cmd: cmd, command: rolling.Command{"sleep", "3600"}}
	n.drain.wait.timeout = time.Nanosecond
	if err := n.runCommand(t.Context()); exitCodeOf(err) != exitTimeout || !strings.Contains(err.Error(), "may still be running") {
		t.Errorf("the error is %v, with the exit code %d", err, exitCodeOf(err))
	}
}

func TestTheRemedyForAbsentClientsIsLimitedToTheCurrentNode(t *testing.T) {
	for absent, want := range map[int]bool{0: false, 2: false, 3: true} {
		var errs strings.Builder
		cmd := newRollingRestart()
		cmd.SetErr(&errs)
		n := &nodeRestart{name: "n2", stage: stageDrained}
		n.drain.wait.overdue = absence{absent: absent, clients: 100, limit: defaultMaxAbsent}
		new(rollingRestart).printRecovery(cmd, n, []rolling.Node{{Name: "n2", Value: "host2"}, {Name: "n3"}})
		if strings.Contains(errs.String(), "--max-absent-percent, list only n2=host2,") != want {
			t.Errorf("with %d absent clients, the advice is\n%swant the limit: %v", absent, &errs, want)
		}
	}
}
