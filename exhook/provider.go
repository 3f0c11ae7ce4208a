package exhook

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/budget"
)

// providerSet has one provider (gRPC server) for each member of a pool, and picks the provider for a call. It belongs to the event loop.
type providerSet struct {
	rules     *rules
	log       *eventLog
	pool      *balancer.Pool
	hooks     *hookTable
	budget    *budget.Budget
	dials     chan dialRequest // [Upstream.Run] receives them and dials.
	tickPacer *beat.Pacer      // Schedules [Upstream.tick].

	endpoints         []balancer.Member
	all               []*provider // in the order of endpoints
	emptySince        time.Time   // When the pool lost its last endpoint.
	byID              map[balancer.EndpointID]*provider
	connections       map[*connection]struct{} // All open connections, including those that only finish their calls.
	providersToSkip   []balancer.EndpointID    // Scratch buffer of pick.
	stalledAt         time.Time                // When all providers last seemed to hang. Timeouts just after that eject none.
	poolChanged       <-chan struct{}          // From pool.Changed. It tells syncDrains when to look at the pool again.
	stopping          bool
	shouldRetryQueues bool // A queued call may be sendable now.
	connectionsWanted bool // Some provider's additional.wanted is set.
}

// provider is an endpoint of the pool with its current connections. Earlier connections stay open until their calls have ended.
type provider struct {
	id      balancer.EndpointID
	addr    string
	removed bool // from the pool

	drained   bool      // It is drained manually, so it gets no calls.
	enabledAt time.Time // When its latest drain ended.

	conn               *connection // The first connection. It is nil while the provider is disconnected, and after GOAWAY.
	additional         additionalConnections
	ready              bool // conn takes calls
	hookLoadsDone      bool // The initial OnProviderLoaded calls have all succeeded or failed.
	dialling           bool
	redialsAfterGoAway bool           // Set until that reconnect succeeds or fails.
	settings           *Settings      // The latest settings for which conn is known to be valid; see maintainConnection.
	lease              balancer.Lease // Tells the pool whether conn became ready.
	dialDuration       time.Duration
	failedCalls        uint64
	dialAttempts       int // Since the last stable connection; sets the backoff.
	nextDialAt         time.Time
	readyChangedAt     time.Time
	recheckedAt        time.Time // When mqedge last tested it by repeating OnProviderLoaded; see recheck.go.
	err                error     // why it is not connected

	// Each EMQX node calls OnProviderLoaded to ask which hooks the provider wants. hookLoads has their state since conn was opened.
	// hookSpecs has the responses, and wantedHooks their form for matching. Both are indexed by ExHook version, and survive a reconnect.
	hookLoads    []outgoingLoad // Indexed by node.slot, the number of the EMQX node.
	wantedHooks  [hook.V3 + 1]*hook.Interest
	hookSpecs    [hook.V3 + 1][]hook.Spec
	unknownHooks [hook.V3 + 1][]string // From [hook.Unknown].

	versions versionState // Which ExHook versions it implements.

	unloads map[string]*unload // Unanswered OnProviderUnloaded calls, by node name.

	unimplemented map[string]bool // The paths, other than hooks, that got UNIMPLEMENTED on conn.

	inFlightByClass   [numClasses]int    // By the kind of call, for the fixed [Limits].
	inFlightByShare   [numPriorities]int // By [priority.shareGroup], for each queue's guaranteed share.
	hookCallsInFlight int

	maxCalls           int   // The endpoint's MaxConnections, or 0.
	limit              limit // The adaptive limit on calls in flight.
	responseTimes      [maxHooks]responseTime
	answeredCallSentAt time.Time // When the most recently answered hook call was sent.

	totalCalls    uint64
	latency       time.Duration // moving average
	failuresInRow [maxHooks]uint8
	lastFailure   callFailure
	trial         trial // The test after an ejection, with real calls.
	trialNode     *node // That test begins by repeating this node's OnProviderLoaded. Nil unless that call is in flight.

	loggedNoValue [maxHooks]bool // hook.ErrNoValue was logged for this hook.
}

// hasRegisteredHooks reports whether the provider has registered hooks for the calls of a version, on this connection or an earlier one.
func (p *provider) hasRegisteredHooks(v hook.Version) bool { return p.wantedHooks[v] != nil }

// beginCall counts a call at a provider that pick has returned, and returns the connection for it.
func (s *providerSet) beginCall(p *provider, need *requirements) *connection {
	p.addInFlight(need, 1)
	p.totalCalls++
	conn := cmp.Or(s.requestStream(p, need.node), p.conn)
	if !conn.used {
		conn.used, p.additional.err = true, nil // A new connection works.
	}
	return conn
}

func (p *provider) addInFlight(need *requirements, change int) {
	p.inFlightByClass[need.class] += change
	p.inFlightByShare[need.priority.shareGroup()] += change
	if need.class != nonHookClass {
		p.hookCallsInFlight += change
	}
}

// wake makes the dispatcher retry its queues before this turn of the event loop ends.
func (s *providerSet) wake() {
	s.shouldRetryQueues = true
	s.tickPacer.RequestTick()
}

// endCall undoes the in-flight counts of beginCall, which may let a queued call through.
func (s *providerSet) endCall(p *provider, need *requirements) {
	p.addInFlight(need, -1)
	s.wake()
}

func (p *provider) inFlight() int { return p.hookCallsInFlight + p.inFlightByClass[nonHookClass] }

// syncEndpoints adds and removes providers as the pool's endpoints change. slots is the length for provider.hookLoads.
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
			p = &provider{
				id: m.ID, addr: m.Addr, readyChangedAt: now, nextDialAt: now,
				hookLoads: make([]outgoingLoad, slots), limit: limit{size: initialLimit},
			}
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
		p.lease.Done(healthUnchanged)
		p.additional.drainAll()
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

// resetSlot clears one node's entry in the loads of every provider and connection. An OnProviderLoaded in flight is kept, unless the node
// is gone.
func (s *providerSet) resetSlot(slot int, nodeIsGone bool) {
	for _, p := range s.all {
		for len(p.hookLoads) <= slot {
			p.hookLoads = append(p.hookLoads, outgoingLoad{})
		}
		if nodeIsGone || p.hookLoads[slot].state != loadInFlight {
			p.hookLoads[slot] = outgoingLoad{}
		}
		for conn := range p.connections {
			if slot < len(conn.loads) && (nodeIsGone || conn.loads[slot] != loadInFlight) {
				conn.loads[slot] = loadNotSent
			}
		}
	}
}
