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
	// vanishedAfter is how long an acknowledgement may be overdue: ten rounds. With the time to find an endpoint down, that makes a minute.
	vanishedAfter = 38 * time.Second
	// testKeepAlive lets several probes fit into vanishedAfter. It is below half of the default keepalive, so it replaces every such schedule.
	testKeepAlive = 14 * time.Second
	// A round visits the connections in hostBatches parts, so that neither their probes nor their ends come in one burst.
	hostRound, hostBatches = 4 * time.Second, 200
	// maxHostBatch is half of the default net.core.netdev_max_backlog. Beyond 100,000 connections the rounds get longer.
	maxHostBatch = 500
)

// HostWatch ends the connections to an upstream's endpoints whose hosts have vanished. While an endpoint is down, the kernel probes its
// connections more often, and those that get no acknowledgement are ended if another endpoint works.
//
// The kernel's own limit stays as long as it was. A short one would also hit an endpoint that merely reads nothing, and would remain in force
// after a handover to a process that does not know of it.
type HostWatch struct {
	pool      *balancer.Pool
	listeners func() []*Listener
	tcp       atomic.Pointer[relay.TCP]

	round, limit time.Duration // Tests shorten them.
	tests        map[*conn]*ackTest
}

// NewHostWatch returns a watch for the connections that the listeners have to the endpoints of a pool.
func NewHostWatch(pool *balancer.Pool, listeners func() []*Listener) *HostWatch {
	return &HostWatch{pool: pool, listeners: listeners, round: hostRound, limit: vanishedAfter}
}

// Configure sets the options of the upstream's connections, and must be called before Run. The watch acts only if they have a ProbeFor,
// because otherwise the operator has chosen when to give up.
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

// check is one round.
func (w *HostWatch) check(ctx context.Context) {
	usual := *w.tcp.Load()
	var down []balancer.EndpointID
	if usual.ProbeFor > 0 {
		down = w.pool.MayHaveVanished()
	}
	tested, finished := w.selectTests(down)
	w.inBatches(ctx, finished, func(batch []*conn) { relay.ProbeEndpoints(pairsOf(batch), usual) })

	frequent := usual
	frequent.KeepAlive = min(usual.KeepAlive, testKeepAlive)
	w.inBatches(ctx, tested, func(batch []*conn) { w.test(batch, frequent) })
}

// selectTests gives a test to exactly the connections to these endpoints. It returns them, in the same order in every round, and
// those that no longer have a test.
func (w *HostWatch) selectTests(down []balancer.EndpointID) (tested, finished []*conn) {
	before := w.tests
	w.tests = make(map[*conn]*ackTest, len(before))
	if len(down) > 0 {
		for c := range connsOf(w.listeners(), func(c *conn) bool { return c.isAt(w.pool, down) }) {
			test := before[c]
			if test == nil {
				test = new(ackTest)
			}
			w.tests[c] = test
			tested = append(tested, c)
			delete(before, c)
		}
	}
	return tested, slices.Collect(maps.Keys(before))
}

// inBatches passes all connections to visit, with pauses in between, unless ctx ends.
func (w *HostWatch) inBatches(ctx context.Context, conns []*conn, visit func([]*conn)) {
	for batch := range slices.Chunk(conns, min(len(conns)/hostBatches+1, maxHostBatch)) {
		visit(batch)
		if !beat.Sleep(ctx, w.round/hostBatches) {
			return
		}
	}
}

// test continues the tests of some connections, and ends those that fail.
func (w *HostWatch) test(batch []*conn, t relay.TCP) {
	pairs := pairsOf(batch)
	for i, acks := range relay.ProbeEndpoints(pairs, t) {
		test := w.tests[batch[i]]
		switch {
		case !acks.Known: // The next round finds it again, for example after a live move has failed.
		case acks.Unanswered == 0, !w.pool.SeenWorking():
			*test = ackTest{}
		case test.fails(acks, time.Now(), w.limit):
			relay.ResetEndpoint(pairs[i])
		}
	}
}

// ackTest follows a connection that waits for an acknowledgement. The zero value is for one that does not.
type ackTest struct {
	since      time.Time // When it was first seen to wait.
	unanswered int       // The kernel's attempts until then.
	repeated   bool      // Whether an earlier round has seen a further attempt, which has therefore had time for its response.
}

// fails records that the connection waits, and reports whether it has done so for too long. Time alone shows nothing, because after an
// outage or with a closed window the kernel pauses for up to two minutes between its attempts.
func (t *ackTest) fails(acks relay.Acks, now time.Time, limit time.Duration) bool {
	waited := now.Sub(t.since)
	if t.since.IsZero() || acks.Silence < waited {
		*t = ackTest{since: now, unanswered: acks.Unanswered}
		return false
	}
	failed := t.repeated && waited >= limit
	t.repeated = t.repeated || acks.Unanswered != t.unanswered
	return failed
}

// isAt reports whether the connection leads to one of these endpoints of a pool.
func (c *conn) isAt(pool *balancer.Pool, endpoints []balancer.EndpointID) bool {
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
