package balancer_test

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// returned is a pool whose third endpoint was away while n connections came.
func returned(t *testing.T, o balancer.Options, n int) *balancer.Pool {
	t.Helper()
	p := newPool(o, endpoints(1, 1))
	fill(t, p, n)
	p.Update(endpoints(1, 1, 1))
	return p
}

func surplus(p *balancer.Pool, threshold int) map[string]int {
	got, _ := p.Surplus(threshold, true)
	return got
}

func wantSurplus(t *testing.T, p *balancer.Pool, all bool, want map[string]int, waitsFor string) {
	t.Helper()
	if got, waits := p.Surplus(0, all); !maps.Equal(got, want) || waits != waitsFor {
		t.Errorf("with all=%v: got %v and %q, want %v and %q", all, got, waits, want, waitsFor)
	}
}

// work lets the endpoint at addr accept one connection, which ends at once.
func work(t *testing.T, p *balancer.Pool, addr string) {
	t.Helper()
	l := takeAt(t, p, addr)
	l.Established(time.Millisecond)
	l.Done(balancer.Served)
}

func TestTheSurplusIsWhatIsAboveTheFairShare(t *testing.T) {
	p := returned(t, balancer.Options{}, 60)
	if got, want := surplus(p, 10), map[string]int{"A": 10, "B": 10}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	fill(t, p, 20) // least_conn gives them to C
	if got := surplus(p, 15); len(got) != 0 {
		t.Errorf("30, 30 and 20 of 80: got %v within 15 percent", got)
	}
	if got, want := surplus(p, 10), map[string]int{"A": 3, "B": 3}; !maps.Equal(got, want) {
		t.Errorf("30, 30 and 20 of 80: got %v, want %v beyond 10 percent", got, want)
	}
}

func TestAShareIsByWeight(t *testing.T) {
	p := newPool(balancer.Options{}, endpoints(1))
	fill(t, p, 40)
	p.Update(endpoints(1, 3))
	if got, want := surplus(p, 0), map[string]int{"A": 30}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestABackupHasNoShareWhileThereAreOthers(t *testing.T) {
	set := []balancer.Endpoint{{Addr: "A"}, {Addr: "B", Backup: true}}
	p := newPool(balancer.Options{}, set[1:])
	fill(t, p, 5)
	if got := surplus(p, 0); len(got) != 0 {
		t.Errorf("the only endpoint has a surplus: %v", got)
	}
	p.Update(set)
	if got, want := surplus(p, 50), map[string]int{"B": 5}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyAutomaticRebalancingWaitsForAnEndpointThatIsOutOfUse(t *testing.T) {
	for waitsFor, remove := range map[string]func(*balancer.Pool){
		"endpoint A is drained": func(p *balancer.Pool) { drain(p, "A") },
		"endpoint A is down":    func(p *balancer.Pool) { work(t, p, "A"); failAt(t, p, "A", 1, nil) },
	} {
		p := returned(t, balancer.Options{MaxFails: 1}, 60)
		remove(p)
		wantSurplus(t, p, true, nil, waitsFor)
		wantSurplus(t, p, false, map[string]int{"B": 15}, "")
	}
}

func TestRebalancingWaitsForAFullEndpoint(t *testing.T) {
	p := returned(t, balancer.Options{}, 60)
	p.Update(append(endpoints(1, 1), balancer.Endpoint{Addr: "C", Name: "node3", MaxConnections: 1}))
	fill(t, p, 1)
	wantSurplus(t, p, true, nil, "endpoint node3 (C) is full")
	wantSurplus(t, p, false, nil, "endpoint node3 (C) is full")
}

func TestAnEndpointThatNeverWorkedHasNoShareEvenAfterAnUpgrade(t *testing.T) {
	for _, o := range []balancer.Options{{MaxFails: 1}, {}} { // with and without an ejection
		before := returned(t, o, 60)
		before.Update(endpoints(1, 1, 1, 1))
		wantSurplus(t, before, true, map[string]int{"A": 15, "B": 15}, "") // C and D have not been tried yet
		failAt(t, before, "D", 1, nil)
		wantSurplus(t, before, true, map[string]int{"A": 10, "B": 10}, "")

		after := newPool(o, endpoints(1, 1, 1, 1))
		after.Adopt(before.HealthStates(), false)
		for range 30 {
			after.AdoptConnection("A", "", "")
		}
		wantSurplus(t, after, true, map[string]int{"A": 20}, "")
	}
}

func TestAnEndpointThatWorkedBeforeAnUpgradeIsWaitedFor(t *testing.T) {
	o := balancer.Options{MaxFails: 1}
	before, after := newPool(o, endpoints(1, 1)), newPool(o, endpoints(1, 1))
	work(t, before, "B")
	after.Adopt(before.HealthStates(), false)
	failAt(t, after, "B", 1, nil)
	wantSurplus(t, after, true, nil, "endpoint B is down")
}

func TestAnEndpointThatIsFullWithMoreThanItsShareHasASurplus(t *testing.T) {
	p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "A", MaxConnections: 30}})
	fill(t, p, 30)
	p.Update([]balancer.Endpoint{{Addr: "A", MaxConnections: 30}, {Addr: "B", MaxConnections: 30}})
	if got, want := surplus(p, 10), map[string]int{"A": 15}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestNobodyHasASurplusDuringASlowStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{SlowStart: balancer.SlowStart{ConnectsPerSecond: 1, For: time.Minute}}, endpoints(1, 1))
		time.Sleep(2 * time.Minute)
		fill(t, p, 60)
		p.Update(endpoints(1, 1, 1))
		wantSurplus(t, p, true, nil, "endpoint C is in slow start")
		wantSurplus(t, p, false, nil, "endpoint C is in slow start")
		time.Sleep(time.Minute)
		if got := surplus(p, 10); len(got) != 2 {
			t.Errorf("behind its end: %v", got)
		}
	})
}

func TestOnlyTheClientsOfAnEndpointThatIsBackAreMisplaced(t *testing.T) {
	const n = 3000
	p := newPool(balancer.Options{Policy: balancer.Hash}, numbered(4))
	home := make(map[balancer.Key]string)
	for i := range n {
		key := balancer.KeyOf(fmt.Sprint("client-", i))
		l, err := p.Pick(balancer.PickInfo{Key: key})
		if err != nil {
			t.Fatal(err)
		}
		home[key] = l.Addr()
		l.Done(balancer.Served)
	}
	back := numbered(4)[3].Addr
	p.Update(numbered(3))
	leases := make(map[balancer.Key]balancer.Lease)
	for key := range home {
		l, err := p.Pick(balancer.PickInfo{Key: key})
		if err != nil {
			t.Fatal(err)
		}
		leases[key] = l
	}
	p.Update(numbered(4))
	wrong := 0
	for key, l := range leases {
		if l.Misplaced(key) != (home[key] == back) {
			wrong++
		}
	}
	if wrong > 0 {
		t.Errorf("%d of %d are misjudged", wrong, n)
	}
}
