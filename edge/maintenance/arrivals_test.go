package maintenance_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

func TestADrainIsNotFinishedBeforeAFirstReturnElsewhereIsKnown(t *testing.T) {
	for name, first := range map[string]func(*world, *modelEdge) *process{
		"another edge":         func(w *world, _ *modelEdge) *process { return w.edges[1].process },
		"the previous process": func(_ *world, e *modelEdge) *process { e.upgrade(); return e.previous },
	} {
		w := newWorld(1, false)
		e, c := w.edges[0], w.clients[0]
		for _, other := range w.clients {
			w.disconnect(other)
			other.retry = w.now.Add(time.Hour)
		}
		c.persistent, c.position = true, intent.AllClients
		e.process.conns = []*conn{{client: c, process: e.process, broker: w.brokers[0], since: e.now(), state: served.Open}}
		change, err := e.process.coordinator.Drain(intent.Target{Endpoint: w.brokers[0].name}, intent.How{Over: new(time.Duration), Local: true}, e.now())
		if err != nil {
			t.Fatal(err)
		}
		e.process.conns = nil
		arrive := func(p *process, found served.Session) {
			w.now = w.now.Add(time.Second)
			p.coordinator.Arrived(served.Arrival{Key: c.key, Persistent: true, At: p.edge.now(), Endpoint: w.brokers[1].address, Session: found}, p.edge.now())
		}
		arrive(first(w, e), served.Missing)
		arrive(e.process, served.Resumed)
		var judge maintenance.Wait
		verdict := maintenance.Waiting
		for ; verdict == maintenance.Waiting; w.tick() {
			p, err := e.process.coordinator.Progress(change.Command, e.now())
			if err != nil {
				t.Fatal(err)
			}
			verdict = judge.Judge(p, e.now())
		}
		if verdict != maintenance.Lost {
			t.Errorf("%s: the verdict is %v", name, verdict)
		}
	}
}
