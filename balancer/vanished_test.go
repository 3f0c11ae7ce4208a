package balancer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestAnEndpointMayHaveVanishedWhileItIsDownOrRemoved(t *testing.T) {
	checked(t, balancer.Options{}, 2, func(p *balancer.Pool, asked *prober, _ func()) {
		want := func(when string, ids ...balancer.EndpointID) {
			t.Helper()
			if got := p.MayHaveVanished(); !slices.Equal(got, ids) {
				t.Errorf("%s: got %v, want %v", when, got, ids)
			}
		}
		lease := takeAt(t, p, "B")
		asked.answer("B", errRefused)
		probes(asked, "B", 2)
		want("before it is down")
		probes(asked, "B", 1)
		want("while it is down", lease.ID())
		asked.answer("B", nil)
		probes(asked, "B", 1)
		want("after its first success")
		p.Update(endpoints(1))
		want("after its removal", lease.ID())
		lease.Done(balancer.Served)
		want("without connections")
	})
}

func TestAnEndpointThatIsUpIsSeenWorkingOnlyAfterARecentSuccess(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		if p.SeenWorking() {
			t.Error("no endpoint has been tried yet")
		}
		for range 20 {
			time.Sleep(4 * time.Second)
			if !p.SeenWorking() {
				t.Fatal("the probes do not keep up")
			}
		}
		for _, addr := range []string{"A", "B", "C"} {
			asked.answer(addr, errProbe)
		}
		time.Sleep(20 * time.Second)
		if p.SeenWorking() {
			t.Error("all endpoints have been unreachable for 20 s")
		}
	})
}
