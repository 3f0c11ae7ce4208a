package balancer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

// withBusyA returns a pool whose policy prefers B, because A has many connections.
func withBusyA(t *testing.T) *balancer.Pool {
	p := newPool(balancer.Options{Policy: balancer.LeastConn}, endpoints(1, 1))
	for range 100 {
		takeAt(t, p, "A")
	}
	return p
}

// pickOrder returns the endpoints of the next n clients, which all stay connected.
func pickOrder(t *testing.T, p *balancer.Pool, n int) (order string) {
	t.Helper()
	for range n {
		l := pick(t, p)
		order += l.Addr()
	}
	return order
}

func TestAWantedEndpointGetsTheNextClientAndThenEveryEighth(t *testing.T) {
	p := withBusyA(t)
	p.WantLogin([]string{"A"})
	got := pickOrder(t, p, 4)
	p.WantLogin([]string{"A"}) // The same addresses do not restart the count.
	got += pickOrder(t, p, 13)
	p.WantLogin(nil)
	got += pickOrder(t, p, 8)
	if want := "ABBBBBBB" + "ABBBBBBB" + "A" + "BBBBBBBB"; got != want {
		t.Errorf("endpoints = %s, want %s", got, want)
	}
}

func TestWantedEndpointsThatRefuseEverybodyShareAnEighthOfTheClients(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		const clients = 4000
		p := newPool(balancer.Options{Policy: policy}, endpoints(1, 1, 1, 1))
		broken := []string{"A", "B"}
		p.WantLogin(broken)
		refused := 0
		for range clients {
			l := pick(t, p)
			if !slices.Contains(broken, l.Addr()) {
				l.LoginAccepted(0)
				continue
			}
			refused++
			l.LoginRefused(0)
			l.Done(balancer.Served)
		}
		if refused < clients/8 || refused > clients/6 {
			t.Errorf("refused clients = %d of %d, want an eighth or a little more", refused, clients)
		}
	})
}

func TestAWantedEndpointGetsNoClientIfItIsOutOfServiceOrTheOrderIsFixed(t *testing.T) {
	for name, change := range map[string]func(*balancer.Pool){
		"drained": func(p *balancer.Pool) { drain(p, "A") },
		"backup":  func(p *balancer.Pool) { p.Update([]balancer.Endpoint{{Addr: "A", Backup: true}, {Addr: "B"}}) },
		"full":    func(p *balancer.Pool) { p.Update([]balancer.Endpoint{{Addr: "A", MaxConnections: 100}, {Addr: "B"}}) },
		"balance: first": func(p *balancer.Pool) {
			p.Configure(balancer.Options{Policy: balancer.First})
			p.Update([]balancer.Endpoint{{Addr: "B"}, {Addr: "A"}})
		},
	} {
		p := withBusyA(t)
		p.WantLogin([]string{"A"})
		change(p)
		if got := pickOrder(t, p, 16); strings.Contains(got, "A") {
			t.Errorf("%s: endpoints = %s, want only B", name, got)
		}
	}
}

func TestAStrictHashIgnoresWantedEndpoints(t *testing.T) {
	p := newPool(balancer.Options{Policy: balancer.Hash, Strict: true}, endpoints(1, 1))
	endpointOfDevice := func() string {
		l, err := p.Pick(balancer.PickInfo{Key: balancer.KeyOf("device")})
		if err != nil {
			t.Fatal(err)
		}
		return l.Addr()
	}
	own := endpointOfDevice()
	p.WantLogin([]string{strings.Replace("AB", own, "", 1)})
	if got := endpointOfDevice(); got != own {
		t.Errorf("endpoint = %s, want %s as before", got, own)
	}
}

func TestPickingAWantedEndpointAllocatesNothing(t *testing.T) {
	p := withBusyA(t)
	p.WantLogin([]string{"A"})
	allocations := testing.AllocsPerRun(10, func() {
		for range 8 {
			l := pick(t, p)
			l.Done(balancer.Served)
		}
	})
	if allocations != 0 {
		t.Errorf("allocations in eight picks = %v, want 0", allocations)
	}
}
