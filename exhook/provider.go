package exhook

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// providerSet keeps a connection to each endpoint of a pool, and picks the provider for a call. It belongs to the loop.
type providerSet struct {
	rules *rules
	log   *eventLog
	pool  *balancer.Pool
	hooks *hookTable
	dials chan dialRequest // for [Upstream.Run]
	pacer *beat.Pacer      // It decides when [Upstream.tick] runs.

	endpoints   []balancer.Member
	all         []*provider // in the order of endpoints
	emptySince  time.Time   // when all last became empty
	byID        map[balancer.EndpointID]*provider
	connections map[*grpcrelay.Provider]struct{} // including those of removed providers that still have calls
	unfit       []balancer.EndpointID            // scratch of pick
	stalledAt   time.Time                        // See othersStalled.
	poolChanged <-chan struct{}                  // It identifies the state of the pool that syncDrains has copied.
	stopping    bool
	woken       bool // see wake
}

// provider is an endpoint of the pool and its connection. A connection that was replaced finishes its calls.
type provider struct {
	id      balancer.EndpointID
	addr    string
	removed bool // from the pool

	drained   bool      // It is drained manually, so it gets no calls.
	enabledAt time.Time // When its latest drain ended.

	conn        *grpcrelay.Provider // nil: there is none that takes calls
	ready       bool                // conn takes calls
	nodesLoaded bool                // OnProviderLoaded of every node was handled on this connection
	dialling    bool
	renewing    bool           // the connection ended with GOAWAY, and its replacement is neither ready nor has it failed
	used        bool           // conn has carried a call
	settings    *Settings      // with which conn was dialled or last compared
	lease       balancer.Lease // of the connection until it is ready
	dialTime    time.Duration
	failures    uint64 // calls
	attempts    int    // to connect, since the last stable connection
	dialAt      time.Time
	since       time.Time // of the current state of ready
	recheckedAt time.Time // when it last got OnProviderLoaded because it had answered UNAVAILABLE or UNIMPLEMENTED
	err         error     // why it is not connected

	// Responses to OnProviderLoaded: loads on this connection, the others on any.
	loads     []load // by node.slot
	interests [hook.V3 + 1]*hook.Interest
	specs     [hook.V3 + 1][]hook.Spec

	versions versionState

	unloads map[string]*unload // OnProviderUnloaded that it has not responded to, by the name of the node

	unimplemented map[string]bool // methods that are not hooks, on this connection

	// The calls in flight.
	calls     [classes]int
	byAccount [priorities]int
	hookCalls int

	maxCalls int // The endpoint's MaxConnections, or 0.
	limit    limit
	paces    [hookSlots]pace
	progress time.Time // When the hook call that it has last answered was sent.

	total       uint64
	latency     time.Duration // moving average
	consecutive [hookSlots]uint8
	lastFailure callFailure
	trial       trial
	repeating   *node // whose OnProviderLoaded is in flight for the trial

	valueless [hookSlots]bool // a response without a value was logged for this hook
}

// serves reports whether the provider has registered hooks for the calls of a version, on this connection or an earlier one.
func (p *provider) serves(v hook.Version) bool { return p.interests[v] != nil }

func (p *provider) begin(need *requirements) {
	p.count(need, 1)
	p.total++
	p.used = true
}

func (p *provider) count(need *requirements, change int) {
	p.calls[need.class] += change
	p.byAccount[need.priority.account()] += change
	if need.class != general {
		p.hookCalls += change
	}
}

// wake notes that calls or notifications that wait may find a provider now. They are tried before the turn ends.
func (s *providerSet) wake() {
	s.woken = true
	s.pacer.RequestTick()
}

// ended removes a call, so that others may be sent.
func (s *providerSet) ended(p *provider, need *requirements) {
	p.count(need, -1)
	s.wake()
}

func (p *provider) inFlight() int { return p.hookCalls + p.calls[general] }

// syncEndpoints adds and removes providers as the pool's endpoints change. slots is the number of node slots.
func (s *providerSet) syncEndpoints(now time.Time, slots int) {
	members := s.pool.Members()
	if sameEndpoints(members, s.endpoints) {
		return
	}
	s.endpoints = members
	if len(members) == 0 {
		s.emptySince = now
	}
	before := s.byID
	s.all, s.byID = nil, make(map[balancer.EndpointID]*provider, len(members))
	for _, m := range members {
		p := before[m.ID]
		if p == nil {
			p = &provider{id: m.ID, addr: m.Addr, since: now, dialAt: now, loads: make([]load, slots), limit: limit{size: firstLimit}}
			p.drained = s.pool.Drained(m.ID)
		}
		p.maxCalls = m.MaxConnections
		s.all, s.byID[m.ID] = append(s.all, p), p
	}
	for id, p := range before {
		if s.byID[id] != nil {
			continue
		}
		p.removed = true
		p.lease.Done(balancer.Broken)
		if conn := p.conn; conn != nil {
			p.conn = nil
			conn.Drain()
		}
	}
	s.hooks.merge(s.all)
}

// sameEndpoints reports whether the pool returned the same slice, which it does while no endpoint changes.
func sameEndpoints(a, b []balancer.Member) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// resetSlot forgets what providers know of the node in a slot. An OnProviderLoaded in flight still counts unless the slot is freed.
func (s *providerSet) resetSlot(at int, freed bool) {
	for _, p := range s.all {
		for len(p.loads) <= at {
			p.loads = append(p.loads, load{})
		}
		if freed || p.loads[at].state != asked {
			p.loads[at] = load{}
		}
	}
}
