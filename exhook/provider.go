package exhook

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// provider is an endpoint of the pool and its connection. A connection that was replaced finishes its calls.
type provider struct {
	id      balancer.NodeID
	addr    string
	removed bool // from the pool

	conn        *grpcrelay.Provider // nil: there is none that takes calls
	ready       bool                // conn takes calls
	nodesLoaded bool                // OnProviderLoaded of every node was handled on this connection
	dialling    bool
	renewing    bool           // the connection ended with GOAWAY, and its replacement is neither ready nor has it failed
	used        bool           // conn has carried a call
	rules       *rules         // with which conn was dialled or last compared
	lease       balancer.Lease // of the connection until it is ready
	dialTime    time.Duration
	failures    uint64 // calls
	attempts    int    // to connect, since the last stable connection
	dialAt      time.Time
	since       time.Time // of the current state of ready
	recheckedAt time.Time // when it last got OnProviderLoaded because it had answered UNAVAILABLE
	err         error     // why it is not connected

	// Responses to OnProviderLoaded: loads on this connection, the others on any.
	loads     []load // by node.slot
	interests [hook.V3 + 1]*hook.Interest
	specs     [hook.V3 + 1][]hook.Spec
	serves    [hook.V3 + 1]bool // it implements the version

	unloads map[string]*unload // OnProviderUnloaded that it has not responded to, by the name of the node

	unimplemented map[string]bool // methods that are not hooks, on this connection

	calls       [classes]int // in flight
	window      window       // of acknowledged notifications
	total       uint64
	latency     time.Duration // moving average
	consecutive [hookSlots]uint8
	lastFailure callFailure
	trial       trial
	repeating   *node // whose OnProviderLoaded is in flight for the trial

	valueless [hookSlots]bool // a response without a value was logged for this hook
}

func (p *provider) begin(c class) {
	p.calls[c]++
	p.total++
	p.used = true
}

// ended removes a call, so that others may be sent.
func (u *Upstream) ended(p *provider, c class) {
	p.calls[c]--
	u.tryWaiting = true
}

func (p *provider) inFlight() int {
	n := 0
	for _, k := range p.calls {
		n += k
	}
	return n
}

// syncEndpoints adds and removes providers as the pool's endpoints change.
func (u *Upstream) syncEndpoints(now time.Time) {
	members := u.pool.Members()
	if sameEndpoints(members, u.endpoints) {
		return
	}
	u.endpoints = members
	if len(members) == 0 {
		u.emptySince = now
	}
	before := u.byID
	u.providers, u.byID = nil, make(map[balancer.NodeID]*provider, len(members))
	for _, m := range members {
		p := before[m.ID]
		if p == nil {
			p = &provider{id: m.ID, addr: m.Addr, since: now, dialAt: now, loads: make([]load, u.nodes.slotCount()), window: newWindow()}
		}
		u.providers, u.byID[m.ID] = append(u.providers, p), p
	}
	for id, p := range before {
		if u.byID[id] != nil {
			continue
		}
		p.removed = true
		p.lease.Done(balancer.Broken)
		if conn := p.conn; conn != nil {
			p.conn = nil
			conn.Drain()
		}
	}
	u.mergeRegistrations()
}

// same reports whether the pool returned the same slice, which it does while no endpoint changes.
func sameEndpoints(a, b []balancer.Member) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// clearSlot resets what providers know of the node in a slot.
func (u *Upstream) clearSlot(at int) {
	for _, p := range u.providers {
		for len(p.loads) <= at {
			p.loads = append(p.loads, load{})
		}
		p.loads[at] = load{}
	}
}
