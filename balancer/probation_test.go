package balancer_test

import (
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

// workAt lets an endpoint serve one connection, which ends an ejection.
func workAt(t *testing.T, p *balancer.Pool, addr string) {
	l := takeAt(t, p, addr)
	l.Established(time.Millisecond)
	l.Answered(time.Millisecond)
	l.Done(balancer.Served)
}

// restart lets a working endpoint be ejected, and return after that time.
func restart(t *testing.T, p *balancer.Pool, addr string, away time.Duration) {
	workAt(t, p, addr)
	failAt(t, p, addr, 1, errProbe)
	time.Sleep(away)
	workAt(t, p, addr)
}

// crashTwice puts the endpoints with these one-letter addresses on probation.
func crashTwice(t *testing.T, p *balancer.Pool, addrs string) {
	for _, addr := range addrs + addrs {
		restart(t, p, string(addr), 0)
	}
}

// poolWithEmptyC returns a pool in which only A and B have connections.
func poolWithEmptyC(t *testing.T, policy balancer.Policy) *balancer.Pool {
	p := newPool(balancer.Options{Policy: policy, MaxFails: 1}, endpoints(1, 1))
	fill(t, p, 20)
	p.Update(endpoints(1, 1, 1))
	return p
}

// mustRefillC checks that C gets most new connections, or else none.
func mustRefillC(t *testing.T, p *balancer.Pool, want bool) {
	t.Helper()
	n := serve(t, p, 600)["C"]
	refilled, heldBack := n > 300, n == 0
	if refilled != want || heldBack == want {
		t.Fatalf("C got %d of 600 connections; want a refill: %v", n, want)
	}
}

func TestSimulatedRestartsAreRefilledUnlessTheyAreACrashLoop(t *testing.T) {
	eachSeed(t, func(t *testing.T, random *rand.Rand) {
		policy := []balancer.Policy{balancer.LeastConn, balancer.RandomTwo}[random.IntN(2)]
		p := poolWithEmptyC(t, policy)
		stable := true
		for range 12 {
			away := time.Duration(1+random.IntN(600)) * time.Second
			planned := random.IntN(4) == 0
			if planned {
				l := takeAt(t, p, "C")
				drain(p, "C")
				l.Done(balancer.ConnectFailed)
				time.Sleep(away)
				drain(p)
				workAt(t, p, "C")
			} else {
				restart(t, p, "C", away)
			}
			if upgrades := random.IntN(3) == 0; upgrades {
				states := p.HealthStates()
				p = poolWithEmptyC(t, policy)
				p.Adopt(states, false)
			}
			mustRefillC(t, p, planned || stable)
			life := time.Duration(1+random.IntN(500)) * time.Second
			time.Sleep(life)
			stable = planned || life >= 5*time.Minute
			if stable {
				mustRefillC(t, p, true)
			}
		}
	})
}

func TestWhichOutagesLeadToProbation(t *testing.T) {
	for situation, c := range map[string]struct {
		happen   func(*testing.T, *balancer.Pool)
		refilled bool
	}{
		"it starts late, and restarts once": {func(t *testing.T, p *balancer.Pool) {
			failAt(t, p, "C", 1, errProbe)
			restart(t, p, "C", time.Second)
		}, true},
		"it refuses clients while it boots": {func(t *testing.T, p *balancer.Pool) {
			workAt(t, p, "C")
			failAt(t, p, "C", 1, errProbe)
			time.Sleep(time.Second)
			l := takeAt(t, p, "C")
			l.Established(time.Millisecond)
			l.Done(balancer.Refused)
			workAt(t, p, "C")
		}, true},
		"all endpoints fail twice": {func(t *testing.T, p *balancer.Pool) {
			for _, addr := range "ABCABC" {
				restart(t, p, string(addr), time.Second)
			}
		}, true},
		"discovery removes it after each crash": {func(t *testing.T, p *balancer.Pool) {
			for range 2 {
				workAt(t, p, "C")
				failAt(t, p, "C", 1, errProbe)
				p.Update(endpoints(1, 1))
				p.Update(endpoints(1, 1, 1))
			}
		}, false},
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := poolWithEmptyC(t, balancer.LeastConn)
				c.happen(t, p)
				mustRefillC(t, p, c.refilled)
			})
		})
	}
}

func TestAProbationAppliesOnlyToAMinorityOfThePrimariesInService(t *testing.T) {
	// Each word is an endpoint. The first one has crashed twice.
	for site, heldBack := range map[string]bool{
		"crashed":                            false,
		"crashed up":                         false,
		"crashed up up":                      true,
		"crashed up restarted":               true,
		"crashed restarted restarted":        true,
		"crashed up crashed":                 false,
		"crashed up up crashed":              false,
		"crashed up up up crashed":           true,
		"crashed up up crashed,down":         true,
		"crashed up up crashed,backup":       true,
		"crashed node2 node2 node2":          false,
		"crashed node2 node2 up":             true,
		"crashed up down":                    false,
		"crashed up drained":                 false,
		"crashed up up drained":              true,
		"crashed up terminating":             false,
		"crashed up withheld":                false,
		"crashed up impaired":                false,
		"crashed up backup backup":           false,
		"crashed,backup down backup backup":  false,
		"crashed,withheld withheld withheld": true, // All are in service as a last resort.
	} {
		t.Run(site, func(t *testing.T) {
			eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
				p := poolInStates(t, policy, strings.Fields(site))
				want := heldBack && (policy == balancer.LeastConn || policy == balancer.RandomTwo)
				if n := serve(t, p, 600)["A"]; (n == 0) != want {
					t.Errorf("A got %d of 600 connections; want it held back: %v", n, want)
				}
				if reason := status(t, p, "A").Reason; strings.Contains(reason, "probation") != want {
					t.Errorf("the reason is %q; want a probation: %v", reason, want)
				}
				if _, waitsFor := p.Surplus(0, false); !want && waitsFor != "" {
					t.Errorf("a rebalance waits for %q", waitsFor)
				}
			})
		})
	}
}

// poolInStates returns a pool with one endpoint for each comma-separated list of states.
func poolInStates(t *testing.T, policy balancer.Policy, states []string) *balancer.Pool {
	set := endpoints(make([]uint32, len(states))...)
	p := newPool(balancer.Options{Policy: policy, MaxFails: 1}, set)
	withheld := make(map[string]string)
	for i := range set {
		e := &set[i]
		for state := range strings.SplitSeq(states[i], ",") {
			map[string]func(){
				"up":          func() {},
				"restarted":   func() { restart(t, p, e.Addr, 0) },
				"crashed":     func() { crashTwice(t, p, e.Addr) },
				"down":        func() { failAt(t, p, e.Addr, 1, errProbe) },
				"drained":     func() { drain(p, e.Addr) },
				"withheld":    func() { withheld[e.Addr] = "it lacks its hooks" },
				"impaired":    func() { e.Impaired = "it is not ready" },
				"terminating": func() { e.Terminating = true },
				"node2":       func() { e.Node = "node2" },
				"backup":      func() { e.Backup = true },
			}[state]()
		}
	}
	p.Update(set)
	p.Exclude("test", balancer.Exclusion{Reason: func(e balancer.Endpoint) string { return withheld[e.Addr] }})
	return p
}

func TestAProbationThatDidNotApplyDuringAnUpgradeAppliesAgain(t *testing.T) {
	previous := poolWithEmptyC(t, balancer.LeastConn)
	crashTwice(t, previous, "C")
	workAt(t, previous, "A")
	failAt(t, previous, "A", 1, errProbe)
	p := poolWithEmptyC(t, balancer.LeastConn)
	p.Adopt(previous.HealthStates(), false)
	mustRefillC(t, p, true)
	workAt(t, p, "A")
	mustRefillC(t, p, false)
}

func TestAnEndpointOnProbationIsUsedLastButBeforeBackups(t *testing.T) {
	for _, policy := range []balancer.Policy{balancer.LeastConn, balancer.RandomTwo} {
		set := endpoints(1, 1, 1, 1)
		set[0].MaxConnections, set[1].MaxConnections, set[2].MaxConnections, set[3].Backup = 100, 100, 100, true
		p := newPool(balancer.Options{Policy: policy, MaxFails: 1}, set)
		crashTwice(t, p, "C")
		retry := pick(t, p, p.Members()[0].ID, p.Members()[1].ID)
		retry.Done(balancer.Served)
		if retry.Addr() != "C" {
			t.Errorf("%s: a client that failed at A and B went to %s, want C", policy, retry.Addr())
		}
		for _, want := range []map[string]int{{"A": 100, "B": 100}, {"C": 100}, {"D": 100}} {
			if got, _ := fill(t, p, 100*len(want)); !maps.Equal(got, want) {
				t.Errorf("%s: the next connections went to %v, want %v", policy, got, want)
			}
		}
	}
}

func TestAProbationLeavesClientAffinityAlone(t *testing.T) {
	for _, o := range []balancer.Options{{Policy: balancer.Hash}, {Policy: balancer.Hash, Strict: true}, {Policy: balancer.First}} {
		o.MaxFails = 1
		p, info := newPool(o, endpoints(1, 1, 1)), balancer.PickInfo{Key: 1}
		home := must.Value(p.Pick(info))(t)
		crashTwice(t, p, home.Addr())
		if l := must.Value(p.Pick(info))(t); l.Addr() != home.Addr() {
			t.Errorf("%s, strict %v: the client went to %s, want %s", o.Policy, o.Strict, l.Addr(), home.Addr())
		}
	}
}

func TestAnEndpointOnProbationGetsTheClientsThatTheOthersRefuse(t *testing.T) {
	for _, policy := range []balancer.Policy{balancer.LeastConn, balancer.RandomTwo} {
		for _, nodes := range []int{3, 4, 5, 9} {
			p := newPool(balancer.Options{Policy: policy, MaxFails: 1}, endpoints(make([]uint32, nodes)...))
			crashTwice(t, p, "C")
			for i, m := range p.Members() { // Unequal loads give the others a fixed order.
				for m.Addr != "C" && p.Connections(m.Addr) < int64(3000+i) {
					takeAt(t, p, m.Addr)
				}
			}
			for range 3000 {
				if l := pick(t, p); l.Addr() == "C" {
					l.LoginAccepted(0)
				} else {
					l.LoginRefused(0)
					l.Done(balancer.Broken)
				}
			}
			if n := p.Connections("C"); n < 1500 {
				t.Errorf("%s, %d nodes: %d of 3000 logins were accepted, want most", policy, nodes, n)
			}
		}
	}
}

func TestSomeWrongPasswordsDoNotRefillAnEndpointOnProbation(t *testing.T) {
	p, random := poolWithEmptyC(t, balancer.LeastConn), rand.New(rand.NewPCG(1, 0))
	crashTwice(t, p, "C")
	for range 3000 {
		for random.IntN(10) == 0 {
			l := pick(t, p)
			l.LoginRefused(0)
			l.Done(balancer.Broken)
		}
		l := pick(t, p)
		l.LoginAccepted(0)
	}
	if n := p.Connections("C"); n > 500 {
		t.Errorf("C got %d of 3000 clients, want at most half of its share", n)
	}
}

func TestAnEndpointOnProbationGetsTheClientsWhileLoginsHangElsewhere(t *testing.T) {
	p := poolWithEmptyC(t, balancer.LeastConn)
	crashTwice(t, p, "C")
	times := map[string]int{"A": 15_000, "B": 15_000, "C": 10}
	a := arrivals{devices: 600, over: 120_000, patience: 10_000, loginTime: func(addr string) int { return times[addr] }}
	if n := a.run(t, p, rand.New(rand.NewPCG(1, 0)))["C"]; n < 300 {
		t.Errorf("%d of 600 devices have connected, want most", n)
	}
}

func TestAProbationIsShownDelaysARebalanceAndRefusesNobody(t *testing.T) {
	p := poolWithEmptyC(t, balancer.LeastConn)
	crashTwice(t, p, "C")
	if e := status(t, p, "C"); !e.Up || !strings.Contains(e.Reason, "probation") {
		t.Errorf("the status is %+v", e)
	}
	if _, waitsFor := p.Surplus(0, false); !strings.Contains(waitsFor, "probation") {
		t.Errorf("a rebalance waits for %q", waitsFor)
	}
	if n := testing.AllocsPerRun(100, func() { p.Pick(balancer.PickInfo{}) }); n != 0 {
		t.Errorf("a pick makes %v allocations", n)
	}
	failAt(t, p, "A", 1, errProbe)
	failAt(t, p, "B", 1, errProbe)
	mustRefillC(t, p, true)
}

func TestAnEndpointOnProbationIsReachedIfMoreEndpointsCloseConnectionsThanAClientTries(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		p.Update(endpoints(1, 1, 1, 1, 1))
		for range 2 {
			workAt(t, p, "E")
			failAt(t, p, "E", 3, errProbe)
		}
		workAt(t, p, "E")
		for _, addr := range "ABCD" {
			asked.answer(string(addr), errProbe)
		}
		for _, addr := range "ABC" { // One client uses up its tries.
			unserved(t, p, string(addr))
		}
		probes(asked, "A", 2)
		if got := serve(t, p, 100); got["E"] == 0 {
			t.Errorf("the next clients went to %v, want some at E", got)
		}
	})
}
