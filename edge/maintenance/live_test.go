package maintenance_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// drainLive returns a world whose first edge has begun live moves from the first broker, and the command of that drain.
func drainLive(t *testing.T) (*world, string) {
	w := newWorld(1, false)
	w.moveLive = true
	e := w.edges[0]
	for _, c := range w.clients { // All clients are on that edge and broker, and can move live.
		w.disconnect(c)
		c.persistent, c.graced = c.key < 4, true // Other sessions would not all move at once.
		if c.key%4 != 0 {
			c.conn = &conn{client: c, process: e.process, broker: w.brokers[0], since: e.now(), state: served.Open}
			c.position, e.process.conns = intent.AllClients, append(e.process.conns, c.conn)
		}
	}
	change, err := e.process.coordinator.Drain(intent.Target{Endpoint: w.brokers[0].name}, intent.How{Over: new(time.Duration), Local: true}, e.now())
	if err != nil {
		t.Fatal(err)
	}
	return w, change.Command
}

func TestADrainIsNotFinishedWhileALiveMoveIsInFlight(t *testing.T) {
	w, command := drainLive(t)
	e := w.edges[0]
	for _, c := range e.process.conns {
		c.released = true
	}
	if p, err := e.process.coordinator.Progress(command, e.now()); err != nil || p.Sum().Connections != len(e.process.conns) {
		t.Fatalf("with %d moves in flight, the progress is %+v, %v", len(e.process.conns), p, err)
	}
	for _, c := range e.process.conns {
		c.broker = w.brokers[1]
		c.finish(served.MoveResult{Outcome: served.Moved})
	}
	e.process.coordinator.Step(e.now())
	if p, err := e.process.coordinator.Progress(command, e.now()); err != nil || p.Sum().Connections+p.Sum().Absent != 0 || p.Sum().Evicted.Live != len(e.process.conns) {
		t.Errorf("after the moves, the progress is %+v, %v", p, err)
	}
}

func TestAnUpgradeKeepsTheMetricsOfLiveMoves(t *testing.T) {
	w, _ := drainLive(t)
	e := w.edges[0]
	conns := e.process.conns
	conns[0].finish(served.MoveResult{Outcome: served.Ended, Reason: "timeout"})
	for _, c := range conns[1:] {
		c.broker = w.brokers[1]
		c.finish(served.MoveResult{Outcome: served.Moved})
	}
	e.upgrade()
	want := fmt.Sprintf(`
# HELP mqedge_live_move_fallbacks_total Clients that had to reconnect because a live move was not possible. A live move keeps a client connected while mqedge moves it to another endpoint.
# TYPE mqedge_live_move_fallbacks_total counter
mqedge_live_move_fallbacks_total{reason="timeout",upstream="blue"} 1
# HELP mqedge_live_moves_total Clients that mqedge moved to another endpoint without disconnecting them (live moves).
# TYPE mqedge_live_moves_total counter
mqedge_live_moves_total{upstream="blue"} %d
mqedge_live_moves_total{upstream="green"} 0
`, len(conns)-1)
	if err := testutil.CollectAndCompare(e.process.coordinator, strings.NewReader(want), "mqedge_live_moves_total", "mqedge_live_move_fallbacks_total"); err != nil {
		t.Error(err)
	}
}
