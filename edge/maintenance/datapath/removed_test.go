package datapath

import (
	"log/slog"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

func TestAWithdrawalElsewhereSparesTheClientsOfARenamedUpstreamThatListsTheAddress(t *testing.T) {
	upstream := func(name string, file []balancer.Endpoint, others ...endpoints.Source) Upstream {
		pool := balancer.New(name, balancer.Options{})
		merger := endpoints.NewMerger(pool, endpoints.Handover{})
		merger.Configure(file, others...)
		return Upstream{Pool: pool, Merger: merger}
	}
	before := upstream("before", []balancer.Endpoint{{Addr: "kept:1"}, {Addr: "dropped:1"}})
	before.Pool.AdoptConnection("kept:1", "", "")
	before.Pool.AdoptConnection("dropped:1", "", "")
	other := upstream("other", nil, endpoints.FromKubernetes)
	other.Merger.UpdatePods([]kubernetes.Pod{
		{Address: "kept:1", Serving: true, Terminating: true}, {Address: "dropped:1", Serving: true, Terminating: true},
	}, slog.New(slog.DiscardHandler))

	var p Path
	p.Configure(Config{Upstreams: map[string]Upstream{"before": before}})
	p.Configure(Config{Upstreams: map[string]Upstream{"after": upstream("after", []balancer.Endpoint{{Addr: "kept:1"}}), "other": other}})

	view := p.View()
	withdrawn := map[string]bool{}
	for _, e := range view.Upstream("before").Endpoints {
		withdrawn[e.Address] = e.Discovery == intent.Withdrawn
	}
	if len(withdrawn) != 2 || withdrawn["kept:1"] || !withdrawn["dropped:1"] {
		t.Errorf("withdrawn: %v, want only the address that no upstream offers", withdrawn)
	}
}
