package admin

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/cluster"
)

func TestAHostIsDrainedAndEnabledInAllUpstreams(t *testing.T) {
	p := &process{}
	c := NewClient(serve(t, p, loopback, ""))
	ctx := context.Background()
	got, err := c.DrainHost(ctx, "::1", Drain{Keep: true})
	if want := (HostDrain{"::1", true, "all edges", []HostEndpoint{{"emqx", "[::1]:1883", "node2"}}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, host := range []string{"node2", "10.0.0.9"} { // by name; drained and absent
		if _, err := c.EnableHost(ctx, host, true); err != nil {
			t.Error(err)
		}
	}
	if want := []string{"drain keep emqx [::1]:1883", "enable local emqx [::1]:1883", "enable local emqx 10.0.0.9:1883"}; !reflect.DeepEqual(p.drained, want) {
		t.Errorf("got %q", p.drained)
	}
	if _, err := c.DrainHost(ctx, "10.0.0.2", Drain{}); err == nil || err.Error() != `no endpoint is on host "10.0.0.2": there are 10.0.0.1, [::1], 10.0.0.9` {
		t.Errorf("got %v", err)
	}
	if d, err := c.Drains(ctx); err != nil || d.On != "all edges" || len(d.Drained) != 1 {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestAnUpstreamIsRebalanced(t *testing.T) {
	c, over := NewClient(serve(t, &process{}, loopback, "")), 90*time.Second
	got, err := c.Rebalance(context.Background(), "emqx", Drain{Over: &over})
	if want := "emqx: clients of endpoints with more than their share move to the others over 90s, on all edges"; err != nil || got.String() != want {
		t.Errorf("%s, %v", got, err)
	}
	if _, err := c.Rebalance(context.Background(), "other", Drain{}); err == nil {
		t.Error("there is no such upstream")
	}
}

func TestANameOfSeveralEndpointsIsNotTakenForOne(t *testing.T) {
	upstreams := (&process{}).Upstreams()
	upstreams[0].Endpoints[0].Name, upstreams[0].Endpoints[1].Name = "a", "a"
	if address, missing := addressOf(upstreams, "emqx", "a"); address != "a" || !strings.Contains(missing, "10.0.0.1:1883 or [::1]:1883") {
		t.Errorf("%s, %s", address, missing)
	}
}

func TestTheStatusSaysWhichEdgesADrainAffects(t *testing.T) {
	got := ask(t, http.MethodGet, serve(t, &process{}, loopback, ""), "/api/v1/status")
	if want := `"drains":{"on":"all edges","edges":["edge-1"],"drained":[{`; !strings.Contains(got.body, want) {
		t.Errorf("%s", got.body)
	}
}

func TestWhatIsLeftIsAddedUpForAllEdges(t *testing.T) {
	at := func(endpoint string, here int64, elsewhere ...cluster.EdgeLoad) DrainedEndpoint {
		return DrainedEndpoint{Upstream: "emqx", Endpoint: endpoint, Connections: here, Elsewhere: elsewhere}
	}
	chosen := func(d DrainedEndpoint) bool { return d.Endpoint != "other" }
	busy := LeftAt(Drains{Drained: []DrainedEndpoint{
		at("a", 2, cluster.EdgeLoad{Edge: "edge-2", Connections: 3}),
		at("b", 0, cluster.EdgeLoad{Edge: "edge-2", Connections: 4}, cluster.EdgeLoad{Edge: "edge-3", Connections: 1}),
		at("other", 9),
	}}, chosen)
	if busy.Here != 2 || busy.Elsewhere != 8 {
		t.Errorf("%d are left here and %d elsewhere", busy.Here, busy.Elsewhere)
	}
	three := []string{"edge-1", "edge-2", "edge-3"}
	for _, c := range []struct {
		edges   []string
		drained []DrainedEndpoint
		want    string
	}{
		{nil, []DrainedEndpoint{at("a", 0)}, "no connection is left on this edge"},
		{three, []DrainedEndpoint{at("a", 0)}, "no connection is left on this edge; the others have not said how many they have"},
		{three, []DrainedEndpoint{at("a", 0, cluster.EdgeLoad{Edge: "edge-2"}, cluster.EdgeLoad{Edge: "edge-3"})}, "no connection is left on this edge, nor on the others"},
		{three, []DrainedEndpoint{at("a", 0, cluster.EdgeLoad{Edge: "edge-2"})}, "no connection is left on this edge, nor on 1 of 2 others; the rest has not said how many it has"},
	} {
		left := LeftAt(Drains{Edges: c.edges, Drained: c.drained}, chosen)
		if left.Here != 0 || left.String() != c.want {
			t.Errorf("%+v: %s, want %s", left, left, c.want)
		}
	}
}
