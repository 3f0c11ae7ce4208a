package fitness

import (
	"testing"

	"github.com/mqedge/mqedge/edge/delivery"
)

func TestANodeHasRestartedOnlyIfAnEdgeHasSeenIt(t *testing.T) {
	renewed := func(e *endpoint) { e.Delivery.Connection.Number++ }
	upgraded := func(e *endpoint) { e.Delivery.Connection.Series += "2" }
	renamed := func(e *endpoint) { e.Node = "n4" }
	stopped := func(e *endpoint) { e.Delivery.Verdict, e.Delivery.Connection.Number = delivery.Down, 0 }
	passes := func(e *endpoint) { e.Delivery.Verdict = delivery.Passes }
	type step struct {
		change change // It adds to those of the earlier steps.
		want   string
	}
	for situation, steps := range map[string][]step{
		"a reboot":               {{set(""), "has not restarted"}, {set("n1", renewed), ""}},
		"the wrong node":         {{set("n2", renewed), "has not restarted"}},
		"a network fault at a":   {{set("a", renewed), "old connection (on b)"}},
		"it returns alone":       {{set("n1", renewed, outside), "outside its cluster"}},
		"with fewer ports":       {{set("b n1 ws", removed), "has not restarted"}, {set("n1", renewed), "1 of its 2 endpoints (on b)"}},
		"under another name":     {{set("n1", renewed, renamed), "0 of its 2 endpoints"}},
		"one edge is upgraded":   {{set("a", upgraded), "has not restarted"}, {set("b n1", renewed), ""}},
		"upgrades in its outage": {{set("n1", upgraded, stopped), "is down"}, {set("n1", renewed, passes), ""}},
		"both are upgraded":      {{set("", upgraded, renewed), "no edge has seen"}, {set("n1", renewed), ""}},
	} {
		restart := WatchRestart("n1", report())
		var changes []change
		for _, s := range steps {
			changes = append(changes, s.change)
			wantFinding(t, situation, restart.Pending(report(changes...)), s.want)
		}
	}
}

func TestANodeThatWasStoppedHasRestartedWhenItPasses(t *testing.T) {
	stopped := report(set("n1", gone, func(e *endpoint) { e.Delivery.Verdict, e.Delivery.Connection.Number = delivery.Waiting, 0 }))
	restart := WatchRestart("n1", stopped)
	wantFinding(t, "stopped", restart.Pending(stopped), "n1 is gone")
	wantFinding(t, "started", restart.Pending(report()), "")
}
