package balancer_test

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
)

const site = balancer.Key(7)

// eachStrictPolicy runs a test with a pool of three endpoints, and the order in which the key site gets them.
func eachStrictPolicy(t *testing.T, o balancer.Options, test func(t *testing.T, p *balancer.Pool, order []string)) {
	for _, o.Policy = range []balancer.Policy{balancer.Hash, balancer.First} {
		o.Strict = o.Policy == balancer.Hash
		t.Run(string(o.Policy), func(t *testing.T) {
			otherEdge, search := newPool(o, endpoints(1, 1, 1)), balancer.Search{Key: site}
			var order []string
			for range 3 {
				l := must.Value(search.Next(otherEdge))(t)
				search.Failed(&l, errors.New("refused"))
				order = append(order, l.Addr())
			}
			test(t, newPool(o, endpoints(1, 1, 1)), order)
		})
	}
}

// meetAt opens connections of the key site that stay, and fails unless they all get one endpoint.
func meetAt(t *testing.T, p *balancer.Pool, addr string, n int) (last balancer.Lease) {
	t.Helper()
	for i := range n {
		if last = must.Value(p.Pick(balancer.PickInfo{Key: site}))(t); last.Addr() != addr {
			t.Fatalf("connection %d goes to %s, want %s", i, last.Addr(), addr)
		}
	}
	return last
}

func TestStrictPoliciesIgnoreLoadAndSlowStart(t *testing.T) {
	o := balancer.Options{SlowStart: balancer.SlowStart{ConnectsPerSecond: 1, For: time.Hour}}
	eachStrictPolicy(t, o, func(t *testing.T, p *balancer.Pool, order []string) {
		drain(p, order[0])
		meetAt(t, p, order[1], 1000)
		drain(p)
		meetAt(t, p, order[0], 1000)
	})
}

func TestStrictPoliciesIgnoreBackoffAndSilence(t *testing.T) {
	eachStrictPolicy(t, balancer.Options{MaxFails: 3}, func(t *testing.T, p *balancer.Pool, order []string) {
		silent := takeAt(t, p, order[0])
		silent.Done(balancer.Silent)
		failAt(t, p, order[1], 1, errors.New("refused"))
		search := balancer.Search{Key: site}
		for _, want := range order {
			l := must.Value(search.Next(p))(t)
			if err := search.Watch(&l).Unanswered(time.Minute); l.Addr() != want || err != nil {
				t.Fatalf("the attempt goes to %s and ends with %v, want it to wait for %s", l.Addr(), err, want)
			}
			search.Failed(&l, errors.New("refused"))
		}
	})
}

func TestAStrictRebalanceMovesAllConnectionsOfAKeyAndNoOthers(t *testing.T) {
	eachStrictPolicy(t, balancer.Options{}, func(t *testing.T, p *balancer.Pool, order []string) {
		drain(p, order[0])
		away := meetAt(t, p, order[1], 10)
		drain(p)
		home := meetAt(t, p, order[0], 1000)
		if surplus, waitsFor := p.Surplus(10, true); surplus[order[1]] != 10 || !away.Misplaced(site) {
			t.Errorf("surplus %v, waits for %q, misplaced %v: want all 10 connections to return", surplus, waitsFor, away.Misplaced(site))
		}
		full := endpoints(1, 1, 1)
		for i := range full {
			full[i].MaxConnections = 1000
		}
		p.Update(full)
		if home.Misplaced(site) || away.Misplaced(site) {
			t.Error("a connection is misplaced although the first endpoint of its key is full")
		}
	})
}

func TestAStrictHashGivesAKeyTheSameNodeOnAllPorts(t *testing.T) {
	pool := func(port string) *balancer.Pool {
		set := endpoints(1, 1, 1)
		for i, e := range set {
			set[i].Node, set[i].Addr = e.Addr, e.Addr+port
		}
		return newPool(balancer.Options{Policy: balancer.Hash, Strict: true}, set)
	}
	mqtt, webSocket := pool(":1883"), pool(":8083")
	for key := balancer.Key(1); key < 100; key++ {
		a, b := must.Value(mqtt.Pick(balancer.PickInfo{Key: key}))(t), must.Value(webSocket.Pick(balancer.PickInfo{Key: key}))(t)
		if a.Addr()[0] != b.Addr()[0] {
			t.Fatalf("key %d gets %s and %s", key, a.Addr(), b.Addr())
		}
	}
}

func TestKeyOfNetwork(t *testing.T) {
	key := func(text string) balancer.Key { return balancer.KeyOfNetwork(netip.MustParseAddr(text)) }
	if key("10.0.1.2") != key("::ffff:10.0.1.200") || key("2001:db8::1") != key("2001:db8::2:1") {
		t.Error("addresses of one network have different keys")
	}
	if key("10.0.1.2") == key("10.0.0.2") || key("2001:db8::1") == key("2001:db8:0:1::1") {
		t.Error("different networks have the same key")
	}
}
