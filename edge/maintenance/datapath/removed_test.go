package datapath

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

func TestARemovedUpstreamFollowsOnlyTheWithdrawalsOfItsHeirs(t *testing.T) {
	upstream := func(name string, file []balancer.Endpoint, others ...discovery.SourceConfig) Upstream {
		pool := balancer.New(name, balancer.Options{})
		inventory := discovery.NewInventory(pool, discovery.State{})
		inventory.Configure(file, others)
		return Upstream{Pool: pool, Inventory: inventory}
	}
	before := upstream("before", []balancer.Endpoint{{Addr: "kept:1"}, {Addr: "dropped:1"}})
	before.Pool.AdoptConnection("kept:1", "", "")
	before.Pool.AdoptConnection("dropped:1", "", "")
	other := upstream("other", nil, fromKubernetes)
	other.Inventory.Apply("kubernetes", kubernetes.ReportOf([]kubernetes.Pod{
		{Address: "kept:1", Serving: true, Terminating: true}, {Address: "dropped:1", Serving: true, Terminating: true},
	}))

	var p Path
	p.Configure(Config{Upstreams: map[string]Upstream{"before": before}})
	p.Configure(Config{Upstreams: map[string]Upstream{"after": upstream("after", []balancer.Endpoint{{Addr: "kept:1"}}), "other": other}})

	for _, test := range []struct {
		what       string
		successors intent.Successors
		withdrawn  []string
	}{
		{"it was renamed", intent.Successors{"before": {"after"}}, nil},
		{"it was renamed to the one with the withdrawals", intent.Successors{"before": {"other"}}, []string{"dropped:1", "kept:1"}},
		{"it was deleted", nil, []string{"dropped:1"}},
	} {
		view := p.View(func() intent.Successors { return test.successors })
		var withdrawn []string
		for _, e := range view.Upstream("before").Endpoints {
			if e.Discovery == discovery.Withdrawn {
				withdrawn = append(withdrawn, e.Address)
			}
		}
		slices.Sort(withdrawn)
		if !slices.Equal(withdrawn, test.withdrawn) {
			t.Errorf("%s: withdrawn are %q, want %q", test.what, withdrawn, test.withdrawn)
		}
	}
}
