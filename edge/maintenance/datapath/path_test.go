package datapath

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/endpoints"
)

var fromKubernetes = discovery.SourceConfig{Name: "kubernetes", Query: "emqx", Registry: true}

func TestAutomaticRebalancingWaitsUntilThePodsAreStable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := balancer.New("emqx", balancer.Options{})
		inventory := discovery.NewInventory(pool, discovery.State{})
		inventory.Configure(nil, []discovery.SourceConfig{fromKubernetes})
		want := func(when string, rate, surplus int) {
			t.Helper()
			var p Path
			p.Configure(Config{Upstreams: map[string]Upstream{"emqx": {Pool: pool, Inventory: inventory, RebalanceRate: rate, Threshold: 10}}})
			if got, waitsFor := p.Surplus("emqx", true); got["a:1"] != surplus {
				t.Errorf("%s: the surplus is %v (%s), want %d", when, got, waitsFor, surplus)
			}
		}
		a, b, c := kubernetes.Pod{Address: "a:1", Serving: true}, kubernetes.Pod{Address: "b:1", Serving: true}, kubernetes.Pod{Address: "c:1", Serving: true}
		inventory.Apply("kubernetes", kubernetes.ReportOf([]kubernetes.Pod{a}))
		for range 30 {
			pool.AdoptConnection("a:1", "", "")
		}
		inventory.Apply("kubernetes", kubernetes.ReportOf([]kubernetes.Pod{a, b}))
		want("with the command", 0, 15)
		time.Sleep(50 * time.Second)
		inventory.Apply("kubernetes", kubernetes.ReportOf([]kubernetes.Pod{a, b, c}))
		time.Sleep(59 * time.Second)
		want("59 s after the last change", 50, 0)

		inventory = discovery.NewInventory(pool, endpoints.HandoverOf(inventory).State())
		inventory.Configure(nil, []discovery.SourceConfig{fromKubernetes})
		inventory.Apply("kubernetes", kubernetes.ReportOf([]kubernetes.Pod{a, b, c, {Address: "d:1"}})) // A pod that does not serve is not a change.
		want("after an upgrade", 50, 0)
		time.Sleep(time.Second)
		want("after a minute", 50, 20)
	})
}
