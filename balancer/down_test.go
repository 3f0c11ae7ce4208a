package balancer_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func wantDown(t *testing.T, p *balancer.Pool, when string, takes bool, addrs ...string) {
	t.Helper()
	if got := p.Down(); !slices.Equal(got, addrs) || p.Takes() != takes {
		t.Errorf("%s: %q are down and Takes is %v, want %q and %v", when, got, p.Takes(), addrs, takes)
	}
}

func TestAPoolNamesItsFailingEndpointsAndWhetherAnotherTakesClients(t *testing.T) {
	checked(t, balancer.Options{}, 3, func(p *balancer.Pool, asked *prober, _ func()) {
		wantDown(t, p, "at first", true)
		asked.answer("B", errRefused)
		probes(asked, "B", 2)
		wantDown(t, p, "before it is down", true)
		probes(asked, "B", 1)
		wantDown(t, p, "with two others", true, "B")
		asked.answer("A", errRefused)
		probes(asked, "A", 3)
		wantDown(t, p, "with one other", true, "A", "B")
		drain(p, "C")
		wantDown(t, p, "while the other is drained", false, "A", "B")
		drain(p)
		limited := endpoints(1, 1, 1)
		limited[2].MaxConnections = 2
		p.Update(limited)
		wantDown(t, p, "while the other has room", true, "A", "B")
		fill(t, p, 2)
		wantDown(t, p, "while the other is full", false, "A", "B")
		p.Update(endpoints(1, 1, 1))
		asked.answer("B", nil)
		probes(asked, "B", 1)
		wantDown(t, p, "after the first success of one", true, "A")
		asked.answer("C", balancer.Draining{Reason: "evacuated"})
		asked.answer("B", errRefused)
		probes(asked, "C", 1)
		probes(asked, "B", 1)
		wantDown(t, p, "while the other wants no new clients", false, "A", "B")
	})
}

func TestNoEndpointIsDownOnlyBecauseItIsProbedLaterThanAnother(t *testing.T) {
	for _, rise := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			p := newPool(balancer.Options{}, endpoints(1, 1, 1, 1))
			asked := &prober{answers: make(map[string]error), asked: make(map[string][]time.Time)}
			for _, m := range p.Members() {
				asked.answer(m.Addr, errRefused)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go p.Check(ctx, balancer.CheckOptions{Prober: asked, Rise: rise})
			time.Sleep(time.Minute)
			wantDown(t, p, "while all fail", false, "A", "B", "C", "D")

			for _, addr := range []string{"A", "B", "C"} {
				asked.answer(addr, nil)
			}
			for range 2000 {
				synctest.Sleep(10 * time.Millisecond)
				if down := p.Down(); p.Takes() && len(down) > 0 && !slices.Equal(down, []string{"D"}) {
					t.Fatalf("with rise %d: %q are down after the recovery of all but D", rise, down)
				}
			}
			wantDown(t, p, "after the recovery", true, "D")
		})
	}
}
