package proxy

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/relay"
)

const (
	// vanishedAfter is how long a connection may wait for a TCP ACK before the endpoint's host counts as gone: just under ten times
	// roundInterval. Detecting that the endpoint is down takes time too, so its clients are reset about a minute after the failure.
	vanishedAfter = 38 * time.Second
	// fastKeepAlive is the TCP keepalive time while an endpoint is down. Several probes fit into vanishedAfter. By default, sockets have a
	// random keepalive time of 15 to 30 s. fastKeepAlive is below that range, so that it speeds up every socket.
	fastKeepAlive = 14 * time.Second
	// A round is one check of all connections to endpoints that are down. It works in batches, to avoid a burst of probes or resets.
	roundInterval, batchesPerRound = 4 * time.Second, 200
	// maxProbeBatch limits a batch to half of the kernel's default packet queue (net.core.netdev_max_backlog). Beyond 100,000 connections,
	// a round therefore takes longer than roundInterval.
	maxProbeBatch = 500
)

// HostWatch ends the connections to an upstream's endpoints whose hosts have vanished without closing them. While an endpoint is down, it
// makes the kernel send TCP keepalive probes more often on that endpoint's connections. It resets the connections that get no ACK, provided
// that another endpoint works.
//
// A short TCP_USER_TIMEOUT could end these connections too. But it would also hit a live endpoint that merely reads nothing, and it would
// stay on the sockets after an upgrade, unknown to the new process.
type HostWatch struct {
	pool      *balancer.Pool
	listeners func() []*Listener
	tcp       atomic.Pointer[relay.TCP]

	round, limit time.Duration // roundInterval and vanishedAfter, except in tests.
	trackers     map[*conn]*ackTracker
}

// NewHostWatch returns a watch for the connections that the listeners have to the endpoints of a pool.
func NewHostWatch(pool *balancer.Pool, listeners func() []*Listener) *HostWatch {
	return &HostWatch{pool: pool, listeners: listeners, round: roundInterval, limit: vanishedAfter}
}

// Configure sets the TCP options of the upstream's connections, and must be called before Run. The watch acts only with
// "tcp.user_timeout: auto", recognised by t.ProbeFor > 0. Otherwise the operator has chosen when to give up.
func (w *HostWatch) Configure(t relay.TCP) { w.tcp.Store(&t) }

// Run watches until ctx ends. It visits no connection while all endpoints are up.
func (w *HostWatch) Run(ctx context.Context) {
	rounds := time.NewTicker(w.round)
	defer rounds.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
			w.check(ctx)
		}
	}
}

// check runs one round. A connection is suspect while its endpoint is down. Afterwards it gets its usual keepalive time back.
func (w *HostWatch) check(ctx context.Context) {
	usual := *w.tcp.Load()
	var down []balancer.EndpointID
	if usual.ProbeFor > 0 {
		down = w.pool.MayHaveVanished()
	}
	suspects, cleared := w.updateTrackers(down)
	// ProbeEndpoints sets a keepalive schedule, and returns the ACK state. Here it restores the usual schedule.
	w.inBatches(ctx, cleared, func(batch []*conn) { relay.ProbeEndpoints(pairsOf(batch), usual) })

	frequent := usual
	frequent.KeepAlive = min(usual.KeepAlive, fastKeepAlive)
	w.inBatches(ctx, suspects, func(batch []*conn) { w.checkBatch(batch, frequent) })
}

// updateTrackers makes w.trackers contain exactly the connections to the given endpoints. It returns those suspects, in the same order in
// every round, and the connections that are no longer suspect.
func (w *HostWatch) updateTrackers(down []balancer.EndpointID) (suspects, cleared []*conn) {
	previous := w.trackers
	w.trackers = make(map[*conn]*ackTracker, len(previous))
	if len(down) > 0 {
		for c := range connsOf(w.listeners(), func(c *conn) bool { return c.leadsTo(w.pool, down) }) {
			tracker := previous[c]
			if tracker == nil {
				tracker = new(ackTracker)
			}
			w.trackers[c] = tracker
			suspects = append(suspects, c)
			delete(previous, c)
		}
	}
	return suspects, slices.Collect(maps.Keys(previous))
}

// inBatches passes all connections to visit, with pauses in between, unless ctx ends.
func (w *HostWatch) inBatches(ctx context.Context, conns []*conn, visit func([]*conn)) {
	for batch := range slices.Chunk(conns, min(len(conns)/batchesPerRound+1, maxProbeBatch)) {
		visit(batch)
		if !beat.Sleep(ctx, w.round/batchesPerRound) {
			return
		}
	}
}

// checkBatch applies the TCP options t to a batch of suspect connections, and resets the connections whose ACK is overdue.
func (w *HostWatch) checkBatch(batch []*conn, t relay.TCP) {
	pairs := pairsOf(batch)
	for i, acks := range relay.ProbeEndpoints(pairs, t) {
		tracker := w.trackers[batch[i]]
		switch {
		case !acks.Known: // For example during a live move. The next round checks again.
		case acks.Unanswered == 0, !w.pool.SeenWorking(): // If no endpoint works, this host's own network may be down.
			*tracker = ackTracker{}
		case tracker.overdue(acks, time.Now(), w.limit):
			relay.ResetEndpoint(pairs[i])
		}
	}
}

// ackTracker tracks how long a connection has waited for an ACK. The zero value means that it is not waiting.
type ackTracker struct {
	since      time.Time // When a round first saw the connection waiting.
	unanswered int       // The unanswered probes and retransmissions at that time.
	retried    bool      // That number has changed since, so the kernel has tried again.
}

// overdue records that the connection is waiting, and reports whether it has waited longer than limit although the kernel has retried. Time
// alone proves nothing, because after an outage or with a zero window the kernel backs off for up to two minutes between its attempts.
func (t *ackTracker) overdue(acks relay.Acks, now time.Time, limit time.Duration) bool {
	waited := now.Sub(t.since)
	ackedMeanwhile := acks.Silence < waited
	if t.since.IsZero() || ackedMeanwhile {
		*t = ackTracker{since: now, unanswered: acks.Unanswered}
		return false
	}
	failed := t.retried && waited >= limit // Read retried before updating it, so that the retry's ACK has a round to arrive.
	t.retried = t.retried || acks.Unanswered != t.unanswered
	return failed
}

func (c *conn) leadsTo(pool *balancer.Pool, endpoints []balancer.EndpointID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease := &c.endpoint.lease
	return lease.Upstream() == pool.Name() && slices.Contains(endpoints, lease.ID())
}

func pairsOf(conns []*conn) []relay.Pair {
	pairs := make([]relay.Pair, len(conns))
	for i, c := range conns {
		c.mu.Lock()
		pairs[i] = c.pair
		c.mu.Unlock()
	}
	return pairs
}
