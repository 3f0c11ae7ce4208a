package main

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/rolling"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheCommandsAfterAFailureFitTheStateOfTheNode(t *testing.T) {
	const (
		flags  = "--return-timeout 0s --ignore n9 --rebalance --admin edge:1"
		rest   = "n2 'n3=host3' " + flags + " -- ssh '{}' 'a && b'\n"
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
		"drain ended":   {stageUndrained, 0, "mqedge drain n2 --admin edge:1\n" + resume},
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

func TestTheRemedyForAbsentClientsIsLimitedToTheCurrentNode(t *testing.T) {
	for absent, want := range []bool{false, true} {
		var errs strings.Builder
		cmd := newRollingRestart()
		cmd.SetErr(&errs)
		n := &nodeRestart{name: "n2", stage: stageDrained}
		n.drain.wait.latest.Absent = absent
		new(rollingRestart).printRecovery(cmd, n, []rolling.Node{{Name: "n2", Value: "host2"}, {Name: "n3"}})
		if strings.Contains(errs.String(), "--return-timeout 0, list only n2=host2,") != want {
			t.Errorf("with %d absent clients, the advice is\n%swant the limit: %v", absent, &errs, want)
		}
	}
}
