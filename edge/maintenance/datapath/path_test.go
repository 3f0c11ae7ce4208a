package datapath

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/kubernetes"
	"github.com/mqedge/mqedge/edge/endpoints"
)

func TestAutomaticRebalancingWaitsUntilThePodsAreStable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, log := balancer.New("emqx", balancer.Options{}), slog.New(slog.DiscardHandler)
		merger := endpoints.NewMerger(pool, endpoints.Handover{})
		merger.Configure(nil, endpoints.FromKubernetes)
		want := func(when string, rate, surplus int) {
			t.Helper()
			var p Path
			p.Configure(Config{Upstreams: map[string]Upstream{"emqx": {Pool: pool, Merger: merger, RebalanceRate: rate, Threshold: 10}}})
			if got, waitsFor := p.Surplus("emqx", true); got["a:1"] != surplus {
				t.Errorf("%s: the surplus is %v (%s), want %d", when, got, waitsFor, surplus)
			}
		}
		a, b, c := kubernetes.Pod{Address: "a:1", Serving: true}, kubernetes.Pod{Address: "b:1", Serving: true}, kubernetes.Pod{Address: "c:1", Serving: true}
		merger.UpdatePods([]kubernetes.Pod{a}, log)
		for range 30 {
			pool.AdoptConnection("a:1", "", "")
		}
		merger.UpdatePods([]kubernetes.Pod{a, b}, log)
		want("with the command", 0, 15)
		time.Sleep(50 * time.Second)
		merger.UpdatePods([]kubernetes.Pod{a, b, c}, log)
		time.Sleep(59 * time.Second)
		want("59 s after the last change", 50, 0)

		merger = endpoints.NewMerger(pool, merger.Handover())
		merger.Configure(nil, endpoints.FromKubernetes)
		merger.UpdatePods([]kubernetes.Pod{a, b, c, {Address: "d:1"}}, log) // A pod that does not serve is not a change.
		want("after an upgrade", 50, 0)
		time.Sleep(time.Second)
		want("after a minute", 50, 20)
	})
}
