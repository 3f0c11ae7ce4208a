package intent_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEnableReachesAnEdgeThatStillHasTheFormerNameOfTheUpstream(t *testing.T) {
	const address = "192.0.2.1:1883"
	configure := func(b *intent.Book, name string) {
		b.View = intent.View{Member: true, Shared: true, Upstreams: []intent.Upstream{{Name: name, Sources: []string{address}, Endpoints: []intent.Endpoint{{Address: address}}}}}
		must.Succeed(t, b.Configured())
	}
	now := time.Now()
	renamed, unchanged := &intent.Book{Store: records.New("a"), Now: now}, &intent.Book{Store: records.New("b"), Now: now}
	configure(unchanged, "old")
	configure(renamed, "old")
	configure(renamed, "new")
	drainedAfterGossip := func() bool {
		for _, r := range renamed.Store.List(intent.KindDrain, now) {
			unchanged.Store.Merge(r, now)
		}
		return unchanged.Desired().Endpoints[0].Drain != nil
	}

	_, err := renamed.Drain(intent.Target{Host: "192.0.2.1"}, intent.How{})
	must.Succeed(t, err)
	if !drainedAfterGossip() {
		t.Fatal("the drain has not reached the edge with the former name")
	}
	target := intent.Target{Upstream: "new", Endpoint: address}
	_, err = unchanged.Drain(intent.Target{Upstream: "old", Endpoint: address}, intent.How{})
	must.Succeed(t, err)
	renamed.Now = now.Add(time.Minute)
	must.Succeed(t, renamed.Enable(target, false))
	if drainedAfterGossip() {
		t.Error("the endpoint is still drained on the edge with the former name")
	}
}
