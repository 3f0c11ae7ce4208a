package hookgate_test

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy/probe"
)

// minOutageSeconds is long enough for a report to reach an edge, and for its probe to notice the outage.
const minOutageSeconds = 12

// slot is an address at which EMQX nodes run, one after the other.
type slot struct {
	address netip.AddrPort
	names   []string // The names that its nodes can have.
	local   *process // The agent or sidecar that they call. Without one, each call reaches one of the edges.
	listed  bool     // The endpoint stays in the pools while no node runs. Otherwise discovery removes it.
	named   bool     // The endpoint has the name of its node.

	shared bool // Its host seems to have another node, and its endpoint is not named, so its nodes cannot be matched.

	node     string // The node that runs or has run last.
	listens  atomic.Bool
	inPool   bool
	hasHooks bool
	silent   bool // The node has started before the process that serves its hooks, so it has reported nothing.
	crashed  bool // The previous node has stopped without unloading its hooks.
	trouble  trouble
	response atomic.Value // To a challenge. The goroutines of the edges read it.
}

// trouble is a reason why a node admits nobody.
type trouble uint8

const (
	noTrouble trouble = iota
	full
	lostHookServer
)

// world is a site with the usual layouts side by side.
type world struct {
	t                *testing.T
	random           *rand.Rand
	edges, processes []*process
	slots            []*slot

	checksPasswords bool // Otherwise the hooks admit everybody.
	failsClosed     bool // A node without hooks refuses everybody.
	challenges      atomic.Int64
}

func newWorld(t *testing.T, seed uint64) *world {
	ip, at := netip.MustParseAddr, netip.MustParseAddrPort
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 0))}
	w.checksPasswords, w.failsClosed = seed%4 != 1, seed%4 == 3
	agent, sidecar := &process{name: "agent", ip: ip("10.0.0.1")}, &process{name: "sidecar", ip: ip("10.0.0.2")}
	w.edges = []*process{
		{name: "edge1", ip: agent.ip, policy: hookgate.Avoid, pool: balancer.New("emqx", balancer.Options{Policy: balancer.RoundRobin})},
		{name: "edge2", ip: ip("10.0.0.9"), policy: hookgate.Refuse, pool: balancer.New("emqx", balancer.Options{Policy: balancer.RoundRobin})},
	}
	w.processes = append([]*process{agent, sidecar}, w.edges...)
	loopbackNames := []string{"emq1@127.0.0.1", "emq2@127.0.0.1", "emq3@127.0.0.1"}
	siblingNames := []string{"a@10.0.0.3", "b@10.0.0.3", "c@10.0.0.3"}
	podNames := []string{"emqx@pod-a.test", "emqx@pod-b.test", "emqx@pod-c.test"}
	w.slots = []*slot{
		{address: at("10.0.0.1:1883"), local: agent, named: true, names: loopbackNames},
		{address: at("10.0.7.1:1884"), local: agent, named: true, names: loopbackNames}, // The host has a second address.
		{address: at("10.0.0.2:1883"), local: sidecar, named: w.chance(), names: append([]string{"emqx@10.0.0.2"}, loopbackNames...)},
		{address: at("10.0.0.3:1883"), named: true, names: siblingNames},
		{address: at("10.0.0.3:1884"), named: true, names: siblingNames},
		{address: at("10.0.1.1:1883"), names: append([]string{"emqx@10.0.1.1"}, podNames...)},
		{address: at("10.0.1.2:1883"), names: append([]string{"emqx@10.0.1.2"}, podNames...)},
		{address: at("10.0.0.4:1883"), shared: true, names: []string{"emqx1@10.0.0.4"}},
		{address: at("10.0.0.4:1884"), shared: true, names: []string{"emqx2@10.0.0.4"}},
	}
	for _, s := range w.slots {
		s.listed = s.shared || w.chance()
		w.updateResponse(s)
	}
	for _, p := range w.processes {
		p.start(w)
	}
	for _, e := range w.edges {
		go e.pool.Check(t.Context(), balancer.CheckOptions{Prober: w, Interval: 3 * time.Second, Rise: 1, Fall: 1})
	}
	return w
}

func (w *world) chance() bool { return w.random.IntN(2) == 0 }

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

func (w *world) Probe(_ context.Context, address string) error {
	if w.slotAt(address).listens.Load() {
		return nil
	}
	return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
}

// updateResponse makes a slot respond to challenges as its state demands.
func (w *world) updateResponse(s *slot) {
	switch {
	case !s.listens.Load(), s.trouble == full:
		s.response.Store(probe.ChallengeUnanswered)
	case !w.admitsDevices(s), s.hasHooks && w.checksPasswords:
		s.response.Store(probe.ChallengeRefused)
	default:
		s.response.Store(probe.ChallengeAccepted)
	}
}

func (w *world) challenge(_ context.Context, address string) probe.ChallengeResult {
	w.challenges.Add(1)
	return w.slotAt(address).response.Load().(probe.ChallengeResult)
}

// admitsDevices reports whether the node of a slot accepts a right password.
func (w *world) admitsDevices(s *slot) bool {
	return s.listens.Load() && s.trouble == noTrouble && (s.hasHooks || !w.failsClosed)
}

// logIn sends a device with a right password through an edge.
func (w *world) logIn(edge *process) {
	lease, err := edge.pool.Pick(balancer.PickInfo{})
	if err != nil {
		return
	}
	if w.admitsDevices(w.slotAt(lease.Addr())) {
		lease.LoginAccepted(0)
	}
	lease.Done(balancer.Broken)
}

func (w *world) slotAt(address string) *slot {
	return w.slots[slices.IndexFunc(w.slots, func(s *slot) bool { return s.address.String() == address })]
}

func (w *world) announcers() map[string][]netip.Addr {
	announcers := make(map[string][]netip.Addr)
	for _, s := range w.slots {
		if s.local != nil {
			announcers[s.address.String()] = []netip.Addr{s.local.ip}
		}
	}
	return announcers
}

// pass lets some seconds go by. In each, devices log in, and a member's records reach each other member with a chance of a half.
func (w *world) pass(seconds int) {
	for range seconds {
		synctest.Sleep(time.Second)
		for _, edge := range w.edges {
			for range w.slots {
				w.logIn(edge)
			}
		}
		for _, from := range w.processes {
			all, _ := from.store.Since(0, time.Now())
			shared := slices.DeleteFunc(all, func(r records.Record) bool { return r.Local })
			for _, to := range w.processes {
				if w.chance() {
					continue
				}
				for _, r := range shared {
					to.store.Merge(r, time.Now())
				}
			}
		}
	}
}

// discover updates the endpoint of a slot in the pools.
func (w *world) discover(s *slot) {
	s.inPool = s.listed || s.listens.Load()
	var endpoints []balancer.Endpoint
	for _, s := range w.slots {
		e := balancer.Endpoint{Addr: s.address.String()}
		if s.named {
			e.Node = s.node
		}
		if s.inPool {
			endpoints = append(endpoints, e)
		}
	}
	for _, e := range w.edges {
		e.pool.Update(endpoints)
	}
}

func (w *world) call(s *slot, h hook.Hook) {
	s.hasHooks, s.silent = h != hook.ProviderUnloaded, false
	w.updateResponse(s)
	p, source := w.route(s)
	p.receive(w.t, h, s.node, source, false)
	if h == hook.ProviderLoaded {
		w.pass(2) // The response takes a second, and an upgrade would wait for it.
	}
}

// route returns the process that gets the next call of a slot's node, and the address that the call comes from.
func (w *world) route(s *slot) (*process, netip.Addr) {
	if s.local != nil {
		return s.local, netip.MustParseAddr("127.0.0.1")
	}
	return pick(w, w.edges), s.address.Addr()
}

// freeName returns a name for the next node of a slot. Another host may use it too if it is a loopback name.
func (w *world) freeName(s *slot) string {
	return pick(w, slices.DeleteFunc(slices.Clone(s.names), func(name string) bool {
		return slices.ContainsFunc(w.slots, func(other *slot) bool {
			holdsName := other.node == name && (other.listens.Load() || other.inPool && other.named)
			return other != s && other.local == s.local && holdsName
		})
	}))
}

// inAnyOrder runs the steps of a start or a stop, with pauses in which a probe may or may not see the state between them.
func (w *world) inAnyOrder(steps ...func()) {
	for _, i := range w.random.Perm(len(steps)) {
		steps[i]()
		w.pass(w.random.IntN(7))
		if w.random.IntN(4) == 0 {
			w.upgrade()
		}
	}
}

func (w *world) startNode(s *slot) {
	previous := s.node
	s.node = w.freeName(s)
	s.shared = s.shared || !s.named && s.crashed && s.node != previous
	w.t.Logf("%s starts at %s (listed: %v, named: %v)", s.node, s.address, s.listed, s.named)
	s.listens.Store(true)
	w.updateResponse(s)
	load, discover := func() { w.call(s, hook.ProviderLoaded) }, func() { w.discover(s) }
	switch w.random.IntN(5) {
	case 0:
		w.t.Log("its first load fails")
		w.inAnyOrder(discover, func() {
			p, source := w.route(s)
			p.receive(w.t, hook.ProviderLoaded, s.node, source, true)
		})
	case 1:
		w.t.Log("its first load reaches nobody")
		s.silent = true
		discover()
	default:
		w.inAnyOrder(load, discover)
		return
	}
	w.settleAndCheck()
	load()
}

func (w *world) upgrade() {
	p := pick(w, w.processes)
	w.t.Logf("%s is upgraded", p.name)
	p.start(w)
}

func (w *world) stopNode(s *slot, cleanly bool) {
	w.t.Logf("%s stops at %s (cleanly: %v)", s.node, s.address, cleanly)
	s.listens.Store(false)
	s.trouble, s.crashed = noTrouble, !cleanly
	w.updateResponse(s)
	unload := func() {
		if cleanly && s.hasHooks {
			w.call(s, hook.ProviderUnloaded)
		}
	}
	w.inAnyOrder(unload, func() { w.discover(s) })
	s.hasHooks = false
}

// event makes one random change.
func (w *world) event() {
	s := pick(w, w.slots)
	switch kind := w.random.IntN(7); {
	case kind == 0:
		w.upgrade()
	case !s.listens.Load():
		w.startNode(s)
	case kind <= 2:
		w.stopNode(s, kind == 1)
		if w.chance() { // The next node starts before gossip has settled.
			w.pass(minOutageSeconds)
			w.startNode(s)
		}
	case s.trouble != noTrouble:
		w.t.Logf("%s at %s admits devices again", s.node, s.address)
		s.trouble = noTrouble
		w.updateResponse(s)
	case kind == 6 && s.hasHooks:
		s.trouble = pick(w, []trouble{full, lostHookServer})
		w.t.Logf("%s at %s admits nobody (full: %v)", s.node, s.address, s.trouble == full)
		w.updateResponse(s)
	case kind == 3 && s.hasHooks:
		w.t.Logf("%s at %s calls a hook", s.node, s.address)
		w.call(s, hook.ClientAuthenticate)
	case s.hasHooks:
		w.t.Logf("%s at %s unloads its hooks", s.node, s.address)
		w.call(s, hook.ProviderUnloaded)
	default:
		w.t.Logf("%s at %s loads its hooks", s.node, s.address)
		w.call(s, hook.ProviderLoaded)
	}
}
