package exhook

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// providerSet keeps a connection to each endpoint of a pool, and picks the provider (gRPC server) for a call. It belongs to the event loop.
type providerSet struct {
	rules *rules
	log   *eventLog
	pool  *balancer.Pool
	hooks *hookTable
	dials chan dialRequest // [Upstream.Run] receives them and dials.
	pacer *beat.Pacer      // It decides when [Upstream.tick] runs.

	endpoints   []balancer.Member
	all         []*provider // in the order of endpoints
	emptySince  time.Time   // When the pool lost its last endpoint.
	byID        map[balancer.EndpointID]*provider
	connections map[*grpcrelay.Provider]struct{} // including those of removed providers that still have calls
	unfit       []balancer.EndpointID            // Scratch buffer of pick: the providers to skip.
	stalledAt   time.Time                        // When the providers last seemed to be stalled together; see othersStalled.
	poolChanged <-chan struct{}                  // From pool.Changed. It tells syncDrains when to look at the pool again.
	stopping    bool
	woken       bool // The queued calls are to be retried.
}

// provider is an endpoint of the pool with its current connection. Earlier connections stay open until their calls have ended.
type provider struct {
	id      balancer.EndpointID
	addr    string
	removed bool // from the pool

	drained   bool      // It is drained manually, so it gets no calls.
	enabledAt time.Time // When its latest drain ended.

	conn           *grpcrelay.Provider // Nil while disconnected, and after GOAWAY.
	ready          bool                // conn takes calls
	nodesLoaded    bool                // Every EMQX node's OnProviderLoaded has succeeded or failed on conn.
	dialling       bool
	renewing       bool           // It is reconnecting after GOAWAY, and that attempt is still in progress.
	used           bool           // conn has carried a call
	settings       *Settings      // The latest settings for which conn is known to be valid; see maintain.
	lease          balancer.Lease // Tells the pool whether conn became ready.
	dialTime       time.Duration
	failedCalls    uint64
	dialAttempts   int // Since the last stable connection; sets the backoff.
	dialAt         time.Time
	readyChangedAt time.Time
	recheckedAt    time.Time // When it last got OnProviderLoaded again after UNAVAILABLE or UNIMPLEMENTED.
	err            error     // why it is not connected

	// Each EMQX node calls OnProviderLoaded to ask which hooks the provider wants. loads has the state of these calls on conn. interests and
	// specs have the wanted hooks, indexed by protocol version, and survive a reconnect.
	loads     []load // Indexed by node.slot, the number of the EMQX node.
	interests [hook.V3 + 1]*hook.Interest
	specs     [hook.V3 + 1][]hook.Spec

	versions versionState

	unloads map[string]*unload // Unanswered OnProviderUnloaded calls, by node name.

	unimplemented map[string]bool // The paths, other than hooks, that got UNIMPLEMENTED on conn.

	// The numbers of calls in flight.
	byClass      [classes]int
	byShareGroup [priorities]int
	hookCalls    int

	maxCalls           int             // The endpoint's MaxConnections, or 0.
	limit              limit           // The adaptive limit on calls in flight.
	paces              [hookSlots]pace // The recent response time of each hook.
	answeredCallSentAt time.Time       // When the most recently answered hook call was sent.

	totalCalls    uint64
	latency       time.Duration // moving average
	failuresInRow [hookSlots]uint8
	lastFailure   callFailure
	trial         trial // The progress of its test after an ejection.
	trialNode     *node // The node whose OnProviderLoaded is in flight to test an ejected provider, or nil.

	loggedNoValue [hookSlots]bool // A response without a value was logged for this hook.
}

// serves reports whether the provider has registered hooks for the calls of a version, on this connection or an earlier one.
func (p *provider) serves(v hook.Version) bool { return p.interests[v] != nil }

func (p *provider) beginCall(need *requirements) {
	p.addInFlight(need, 1)
	p.totalCalls++
	p.used = true
}

func (p *provider) addInFlight(need *requirements, change int) {
	p.byClass[need.class] += change
	p.byShareGroup[need.priority.shareGroup()] += change
	if need.class != general {
		p.hookCalls += change
	}
}

// wake makes the dispatcher retry its queues before this turn of the event loop ends.
func (s *providerSet) wake() {
	s.woken = true
	s.pacer.RequestTick()
}

// endCall undoes the in-flight counts of beginCall, which may let a queued call through.
func (s *providerSet) endCall(p *provider, need *requirements) {
	p.addInFlight(need, -1)
	s.wake()
}

func (p *provider) inFlight() int { return p.hookCalls + p.byClass[general] }

// syncEndpoints adds and removes providers as the pool's endpoints change. slots is the length for provider.loads.
func (s *providerSet) syncEndpoints(now time.Time, slots int) {
	members := s.pool.Members()
	if sameEndpoints(members, s.endpoints) {
		return
	}
	s.endpoints = members
	if len(members) == 0 {
		s.emptySince = now
	}
	previous := s.byID
	s.all, s.byID = nil, make(map[balancer.EndpointID]*provider, len(members))
	for _, m := range members {
		p := previous[m.ID]
		if p == nil {
			p = &provider{id: m.ID, addr: m.Addr, readyChangedAt: now, dialAt: now, loads: make([]load, slots), limit: limit{size: initialLimit}}
			p.drained = s.pool.Drained(m.ID)
		}
		p.maxCalls = m.MaxConnections
		s.all, s.byID[m.ID] = append(s.all, p), p
	}
	for id, p := range previous {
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

// resetSlot clears one node's entry in every provider's loads. An OnProviderLoaded in flight is kept, unless the node is gone.
func (s *providerSet) resetSlot(slot int, nodeIsGone bool) {
	for _, p := range s.all {
		for len(p.loads) <= slot {
			p.loads = append(p.loads, load{})
		}
		if nodeIsGone || p.loads[slot].state != loadInFlight {
			p.loads[slot] = load{}
		}
	}
}
