package balancer_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

const restartingDevices = 1200

// restartingSite is a fleet whose nodes restart. A twentieth of its devices also reconnects between two restarts.
type restartingSite struct {
	t       *testing.T
	pool    *balancer.Pool
	nodes   []balancer.Endpoint
	devices []balancer.Lease // The oldest connection comes first.
	peak    int64            // The most devices that one node has had.
}

func newRestartingSite(t *testing.T, policy balancer.Policy, nodes int) *restartingSite {
	s := &restartingSite{t: t, nodes: endpoints(slices.Repeat([]uint32{1}, nodes)...)}
	s.pool = newPool(balancer.Options{Policy: policy, MaxFails: 1}, s.nodes)
	_, s.devices = fill(t, s.pool, restartingDevices)
	return s
}

func (s *restartingSite) restart(addr string) {
	workAt(s.t, s.pool, addr)
	failAt(s.t, s.pool, addr, 1, errProbe)
	s.reconnect(func(i int) bool { return s.devices[i].Addr() == addr })
	time.Sleep(10 * time.Second)
	workAt(s.t, s.pool, addr)
	s.reconnect(func(i int) bool { return i < restartingDevices/20 })
}

func (s *restartingSite) reconnect(leaves func(device int) bool) {
	var staying []balancer.Lease
	for i, l := range s.devices {
		if leaves(i) {
			l.Done(balancer.Broken)
		} else {
			staying = append(staying, l)
		}
	}
	_, returned := fill(s.t, s.pool, len(s.devices)-len(staying))
	s.devices = append(staying, returned...)
	for _, n := range s.nodes {
		s.peak = max(s.peak, s.pool.Connections(n.Addr))
	}
}

func TestDuringRestartsNoNodePeaksHigherThanWithRoundRobin(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		order string
	}{
		"the first node restarts twice":  {3, "AABC"},
		"the second node restarts twice": {3, "ABBC"},
		"each node restarts twice":       {5, "AABBCCDDEE"},
		"two rolling restarts":           {5, "ABCDEABCDE"},
		"a rollback in reverse order":    {5, "ABCDEEDCBA"},
		"two of three in crash loops":    {3, "ABABABABAB"},
		"crash loops at different paces": {3, "AABAABAAAB"},
	} {
		synctest.Test(t, func(t *testing.T) {
			peakWith := func(policy balancer.Policy) int64 {
				s := newRestartingSite(t, policy, c.nodes)
				for _, addr := range c.order {
					s.restart(string(addr))
				}
				return s.peak
			}
			if got, plain := peakWith(balancer.LeastConn), peakWith(balancer.RoundRobin); got > plain {
				t.Errorf("%s: a node had %d of %d devices, and with round robin at most %d", name, got, restartingDevices, plain)
			}
		})
	}
}

func TestThreeStableNodesShareTheFleetWhileTwoAreInCrashLoops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRestartingSite(t, balancer.LeastConn, 5)
		for _, addr := range "ABABABABAB" {
			s.restart(string(addr))
		}
		if s.peak != restartingDevices/3 {
			t.Errorf("the fullest node had %d of %d devices, want a third", s.peak, restartingDevices)
		}
	})
}

func TestADrainAfterTwoRestartsOfAnotherNodeSplitsTheFleetEvenly(t *testing.T) {
	for _, policy := range []balancer.Policy{balancer.LeastConn, balancer.RandomTwo} {
		synctest.Test(t, func(t *testing.T) {
			s := newRestartingSite(t, policy, 3)
			s.restart("A")
			s.restart("A")
			drain(s.pool, "B")
			s.reconnect(func(i int) bool { return s.devices[i].Addr() == "B" })
			if s.peak > restartingDevices*55/100 {
				t.Errorf("%s: a node had %d of %d devices, want about half", policy, s.peak, restartingDevices)
			}
		})
	}
}
