package balancer

import (
	"sync"
	"sync/atomic"
)

// node is the state of an endpoint. It survives updates of the pool, and lives until its last lease is done. Pick only reads atomics.
type node struct {
	active    atomic.Int64  // connections, reserved ones included
	limit     atomic.Int64  // the maximum of active; 0 means no limit
	retryAt   atomic.Int64  // the pool time of the next probe if the node is ejected; else 0
	slowUntil atomic.Int64  // the pool time at which the slow start ends; else 0
	spent     atomic.Int64  // connections given in slow start, see SlowStart.next
	backoff   atomic.Int64  // the pool time until which retries avoid the node; else 0. See refusing
	verdict   atomic.Uint32 // copy of check.verdict for picks

	silentUntil atomic.Int64 // the pool time until which picks avoid the node, because a client left it for its silence; else 0

	between atomic.Int64 // time between the last two probes of Check if that was too long; else 0

	translation atomic.Int64 // the pool time of Lease.SetTranslation, with the sign of its value

	connects   atomic.Uint64
	failures   atomic.Uint64
	retries    atomic.Uint64
	ejections  atomic.Uint32 // counts ejections, so that a lease can tell which one it ended
	present    atomic.Bool   // in the current set of endpoints
	suspected  atomic.Bool   // a probe is needed
	verifying  atomic.Bool   // a probe is running
	trialDue   atomic.Bool   // see Pool.TakeTrial
	connect    atomic.Int64  // duration of the latest connect
	answer     atomic.Int64  // median of answers; 0 while there are too few
	answeredAt atomic.Int64  // the pool time of the latest answer to a client; 0 before
	passedAt   atomic.Int64  // the pool time of the latest successful probe of Verify; 0 before

	refusals refusals

	ownPort, otherPort portState
	reachAt            atomic.Int64 // the pool time from which Reach may probe the node

	id    NodeID
	addr  string
	label atomic.Pointer[label] // nil = none
	seed  uint64                // a hash of addr
	pool  *Pool

	workedAt atomic.Int64 // the pool time at which it last worked; 0 before
	failedAt atomic.Int64 // the pool time at which it last failed; 0 before
	upAt     atomic.Int64 // the pool time at which it joined the pool or last came up again

	// What the previous process knew; see [node.neverWorked].
	workedBefore, failedBefore atomic.Bool

	mu sync.Mutex // guards the fields below, verdict, and every change of retryAt except to an earlier time
	passive
	check  check
	downAt int64 // the pool time since when it is not up; 0 while it is
}

// unrestricted reports whether neither health, backoff, silence nor slow start limits the node. It is the fast path of most picks.
func (n *node) unrestricted() bool {
	return n.retryAt.Load()|n.slowUntil.Load()|n.backoff.Load()|n.silentUntil.Load()|int64(n.verdict.Load()) == 0
}

// noteDown remembers since when the node is down, or up again. n.mu is held.
func (n *node) noteDown() {
	switch {
	case n.up() && n.downAt != 0:
		n.downAt = 0
		n.upAt.Store(max(int64(n.pool.now()), 1))
	case !n.up() && n.downAt == 0:
		n.downAt = max(int64(n.pool.now()), 1)
	}
}

// up reports whether the node is neither ejected nor failing its check.
func (n *node) up() bool {
	return n.retryAt.Load() == 0 && verdict(n.verdict.Load()) != failing
}

func (n *node) change(up bool, reason string) Change {
	return Change{Upstream: n.pool.name, Address: n.addr, Name: n.nameOrNone(), Up: up, Reason: reason}
}

// unhealthy reports whether health keeps the node out of use.
func (n *node) unhealthy() bool {
	return n.retryAt.Load() != 0 || verdict(n.verdict.Load()) != passing
}

// hasWorked reports whether the node has accepted a connection or passed a probe, in this process or an earlier one.
func (n *node) hasWorked() bool { return n.workedAt.Load() != 0 || n.workedBefore.Load() }

// neverWorked reports whether the node has been tried and has only ever failed, like a port that is listed for an instance that does not
// run yet.
func (n *node) neverWorked() bool {
	return !n.hasWorked() && (n.failedAt.Load() != 0 || n.failedBefore.Load())
}

// acquire reserves a connection unless the node is full.
func (n *node) acquire() bool {
	limit := n.limit.Load()
	if limit == 0 {
		n.active.Add(1)
		return true
	}
	for {
		active := n.active.Load()
		if active >= limit {
			return false
		}
		if n.active.CompareAndSwap(active, active+1) {
			return true
		}
	}
}

func (n *node) release() {
	n.active.Add(-1)
}

// full reports whether a node with that many connections is at its limit.
func (n *node) full(active int64) bool {
	limit := n.limit.Load()
	return limit != 0 && active >= limit
}
