package maintenance_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// waitingDrain returns a world whose first edge has begun a drain and has asked the other edges about it.
func waitingDrain(t testing.TB) (w *world, command string) {
	w = newWorld(1, false)
	w.tick()
	e := w.edges[0]
	target := intent.Target{Endpoint: w.brokers[0].name}
	change := must.Value(e.process.coordinator.Drain(target, intent.How{Over: new(time.Duration)}, e.now()))(t)
	must.Value(e.process.coordinator.Progress(change.Command, e.now()))(t)
	return w, change.Command
}

// wantProgress checks that the first edge still works, and can still report on its drain.
func (w *world) wantProgress(t *testing.T, command string) {
	e := w.edges[0]
	w.now = w.now.Add(tickLength)
	e.process.coordinator.Step(e.now())
	progress := must.Value(e.process.coordinator.Progress(command, e.now()))(t)
	must.Value(json.Marshal(progress))(t)
}

func FuzzMessagesOfOtherEdges(f *testing.F) {
	w, _ := waitingDrain(f)
	w.receive(w.network.inFlight[0])
	for _, m := range w.network.inFlight { // These are queries, and a report.
		f.Add(m.data)
	}
	f.Add([]byte(`{"fetch":{"after":1,"sent":"2030-01-01T00:00:00Z"}}`))
	f.Add([]byte(`{"arrivals":{"entries":"AAAAAAAAAAEAAAAAAAAAAQ==","indexes":"AA==","outcomes":[{"endpoint":"a:1"}],"next":1,"more":true}}`))
	f.Add([]byte(`{"count":{"id":1,"target":{"host":"192.0.2.1"}}}`))
	f.Add([]byte(`{"kick":{"id":1,"filter":"client_id=client1"}}`))
	f.Add([]byte(`{"kick":{"id":1,"record":{"Kind":"kick","Key":"k","Owner":"edge1~1","Stamp":1,"Until":"2030-01-01T00:01:00Z"}}}`))
	f.Add([]byte(`{"find":{"id":1,"client_id":"ZGV2"}}`))
	f.Add([]byte(`{"fitness":{"id":1,"target":{"node":"node1"}}}`))
	f.Add([]byte(`{"forecast":{"id":1,"matching":2}}`))
	testfuzz.Fuzz(f, func(t *testing.T, message []byte) {
		w, command := waitingDrain(t)
		e, sender := w.edges[0], w.edges[1].process.name
		w.network.inFlight = nil
		e.process.coordinator.Receive(sender, message, e.now())
		for _, response := range w.network.inFlight {
			if response.to != sender {
				t.Errorf("%s gets the response %s", response.to, response.data)
			}
		}
		w.wantProgress(t, command)
	})
}

// FuzzRecordsOfOtherEdges has records of all kinds, including those in which members describe themselves, arrive during a drain.
func FuzzRecordsOfOtherEdges(f *testing.F) {
	kinds := maintenance.Kinds()
	for kind, value := range map[string]string{
		"role":               `{"edge":true,"shares":true,"nodes":true,"groups":true}`,
		"edge":               `{"left":{"abc":3}}`,
		"moving":             `{"route":"r","stamp":1,"clients":2}`,
		intent.KindKick:      `{"filter":"client_id_prefix=client"}`,
		intent.KindRebalance: `{"over":"1s"}`,
	} {
		f.Add(uint8(slices.Index(kinds, kind)), "edge1~1", []byte(value))
	}
	testfuzz.Fuzz(f, func(t *testing.T, kindIndex uint8, key string, value []byte) {
		w, command := waitingDrain(t)
		e, sender := w.edges[0], w.edges[1].process
		r := records.Record{Kind: kinds[int(kindIndex)%len(kinds)], Key: key, Value: value, Until: e.now().Add(time.Hour)}
		r, err := sender.store.Write(r, e.now())
		if err != nil {
			return // Gossip refuses it too.
		}
		must.Value(e.process.store.Accept(r, e.now()))(t)
		w.wantProgress(t, command)
	})
}
