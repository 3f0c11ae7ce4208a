package balancer_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

const paused = "its container is paused"

func TestAnImpairedEndpointIsTheLastResort(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		set := []balancer.Endpoint{{Addr: "A", Impaired: paused}, {Addr: "B", Backup: true, MaxConnections: 3}}
		p := newPool(balancer.Options{Policy: policy}, set)
		if s := status(t, p, "A"); !s.Up || !s.Excluded || s.Drained || s.Reason != paused {
			t.Errorf("beside another endpoint: %+v", s)
		}
		if retry := pick(t, p, p.Members()[1].ID); retry.Addr() != "A" || !retry.LastResort() {
			t.Errorf("a retry gets %s, as a last resort: %v", retry.Addr(), retry.LastResort())
		}
		if got, _ := fill(t, p, 3); got["B"] != 3 {
			t.Errorf("while the backup has capacity: %v", got)
		}
		if got := serve(t, p, 2); got["A"] != 2 {
			t.Errorf("when the backup is full: %v", got)
		}
		if s := status(t, p, "A"); s.Excluded || !strings.Contains(s.Reason, "no alternative") {
			t.Errorf("when the backup is full: %+v", s)
		}
		drain(p, "A")
		mustFindNone(t, p)
	})
}

func TestNoClientIsMovedToOrFromAnImpairedEndpoint(t *testing.T) {
	for _, crowded := range []string{"A", "B"} {
		p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "A", Impaired: paused}, {Addr: "B"}})
		for range 10 {
			takeAt(t, p, crowded)
		}
		for _, automatic := range []bool{false, true} {
			if surplus, _ := p.Surplus(0, automatic); len(surplus) > 0 {
				t.Errorf("a rebalance would move %v", surplus)
			}
		}
		drain(p, "B")
		if p.Takes() {
			t.Error("a drain would move clients to the impaired endpoint")
		}
	}
}

func TestKeysAndExclusionsHoldWhileAllEndpointsAreImpaired(t *testing.T) {
	options, set := balancer.Options{Policy: balancer.Hash}, numbered(4)
	healthy := newPool(options, set[1:])
	for i := range set {
		set[i].Impaired = paused
	}
	impaired := newPool(options, set)
	outside := map[string]string{set[0].Addr: "outside its cluster"}
	impaired.Exclude("test", balancer.Exclusion{Reason: func(e balancer.Endpoint) string { return outside[e.Addr] }})
	for i := range 50 {
		info := balancer.PickInfo{Key: balancer.KeyOf(fmt.Sprint(i))}
		want, _ := healthy.Pick(info)
		if got, err := impaired.Pick(info); err != nil || got.Addr() != want.Addr() {
			t.Fatalf("key %d does not get %s: %v", i, want.Addr(), err)
		}
	}
}

func TestABusyEndpointIsNoReasonToPickAnImpairedOne(t *testing.T) {
	p := newPool(balancer.Options{}, []balancer.Endpoint{{Addr: "A", Impaired: paused}, {Addr: "B"}})
	if _, err := p.Pick(balancer.PickInfo{Unfit: []balancer.EndpointID{p.Members()[1].ID}}); !errors.Is(err, balancer.ErrNoEndpoint) {
		t.Errorf("got %v, want no endpoint", err)
	}
}

func TestARecoveredEndpointStartsSlowlyButIsPreferredToAnImpairedOne(t *testing.T) {
	options := balancer.Options{SlowStart: balancer.SlowStart{For: time.Hour, ConnectsPerSecond: 1}}
	p := newPool(options, []balancer.Endpoint{{Addr: "A", Impaired: paused}, {Addr: "B", Impaired: paused}})
	p.Update([]balancer.Endpoint{{Addr: "A", Impaired: paused}, {Addr: "B"}})
	if got := serve(t, p, 20); got["B"] != 20 {
		t.Errorf("got %v", got)
	}
	if reason := status(t, p, "B").Reason; !strings.Contains(reason, "slow start") {
		t.Errorf("reason %q", reason)
	}
}
