package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// conn is one client connection, from its accept to its line in the access log. It is "served" once its sockets belong to the relay, the
// HTTP server or a gRPC upstream. A million conns may stay open for days, so conn has only what a served connection needs. Until then, a
// [setup] holds all other state, and copies its results to the conn.
type conn struct {
	listener     *Listener
	next, prev   *conn // links in the listener's [table]
	id           uint64
	acceptOffset time.Duration // the time of the accept, relative to listener.created
	// follower tracks the MQTT packet boundaries, unless the endpoint speaks WebSocket. It is not a pointer, because a separate allocation
	// would take three times its size.
	follower mqtt.Follower
	closing  atomic.Bool // The connection is being closed, has ended, or was handed over to another process.

	// mu guards the remaining fields, with these exceptions once the connection is served:
	//   - client and the byte counts no longer change, and may be read without mu.
	//   - The code that ends the connection uses slotsHeld and endpoint without mu. By then no live move can change endpoint.
	mu                  sync.Mutex
	phase               phase
	slotsHeld           limitSet        // the limits in which the connection holds a slot
	moveObstacle        takeover.Reason // what in CONNECT or CONNACK rules out a live move (a change of endpoint without a reconnect)
	matchedPercentRoute bool            // it has ever matched a route that takes only N % of its matches
	setupBytesIn        uint32
	setupBytesOut       uint32
	pair                relay.Pair // The relayed sockets; never nil. A [pendingPair] or a running live move may stand in for them.
	client              client
	endpoint            endpointLink
}

// phase is how far a connection has come.
type phase byte

const (
	phaseAccepted     phase = iota
	phaseFirstMessage       // The client's first message has arrived, and a shutdown has not refused it.
	phaseConnackSent        // An endpoint's CONNACK was sent to the client.
	phaseServed
	phaseMoving // It is served, and a live move is in progress.
)

func (c *conn) acceptedAt() time.Time { return c.listener.created.Add(c.acceptOffset) }

func (c *conn) isServed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.phase >= phaseServed
}

func (c *conn) setPhase(p phase) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.phase = p
}

// serve calls add, which takes ownership of the sockets. The new pair replaces the placeholder pending in c.pair. pending has
// recorded any close that was requested during the setup.
func (c *conn) serve(pending *pendingPair, add func() (relay.Pair, error)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	closeReason, aborted := pending.requestedClose()
	if aborted {
		return closingRefusal()
	}
	c.countServed(1) // This comes before add, because the connection may end at once.
	pair, err := add()
	if err != nil {
		c.countServed(-1)
		return refusalForServeError(err)
	}
	c.pair, c.phase = pair, phaseServed
	if closeReason != "" { // A graceful close was requested during the setup, too late for a refusal.
		c.closeGracefullyLocked(closeReason, noExtraWait)
	}
	return nil
}

func (c *conn) finishRefused(rec accesslog.Record) {
	c.mu.Lock()
	c.pair = noPair // The pending pair would keep the closed socket in memory.
	c.mu.Unlock()
	c.finish(rec)
}

// neutralOutcome releases a lease. Despite its name, Broken does not affect the endpoint's health.
const neutralOutcome = balancer.Broken

// done is called when both ends of a served connection are closed.
func (c *conn) done(res relay.Result) {
	outcome := balancer.Served
	if res.Reason == relay.UpstreamReset || c.client.connackRefused() {
		outcome = neutralOutcome
	}
	c.release(outcome)
	why, status := c.classifyAndCountEnd(res)
	end := c.addToDeviceHistory(res, why)
	c.trackReconnect(&end)
	c.recordLoginEnd(res)
	setupFromEndpoint := c.setupBytesOut // CONNACK and any AUTH, in the form that the client got.
	c.finish(accesslog.Record{
		Status: status, Reason: why, Error: c.explainAndRecordFailure(res, &end),
		DisconnectBy: end.Disconnect.Sender.String(), DisconnectCode: end.Disconnect.Code,
		BytesReceived: res.FromClient, BytesSent: res.ToClient,
		UpstreamBytesSent:     uint64(c.endpoint.setupToEndpoint) + res.ToUpstream,
		UpstreamBytesReceived: uint64(setupFromEndpoint) + res.FromUpstream,
	})
}

// countServed adds n, which is 1 or -1, to the listener's gauges of served connections.
func (c *conn) countServed(n int) {
	c.listener.servedByKind.change(connKindOf(&c.client, c.endpoint.lease.Upstream()), n)
	if chains := c.client.extra.chains; chains != nil {
		c.listener.issuers.change(chains.Issuer(), n)
	}
}

func (c *conn) release(outcome balancer.Outcome) {
	c.endpoint.release(outcome)
	c.countServed(-1)
}

// finish unregisters a refused or served connection, and writes rec to the access log. It adds the setup's bytes to rec's byte counts.
func (c *conn) finish(rec accesslog.Record) {
	l := c.listener
	c.unregister()
	r := l.logRecords.Get().(*pooledRecord)
	*r = pooledRecord{Record: rec}
	r.BytesReceived += uint64(c.setupBytesIn)
	r.BytesSent += uint64(c.setupBytesOut)
	c.describe(r)
	l.accessLog.Load().Log(&r.Record)
	*r = pooledRecord{} // keep no references to the connection
	l.logRecords.Put(r)
	l.serving.Done()
}

func (c *conn) unregister() {
	l := c.listener
	c.closing.Store(true)
	l.conns.remove(c)
	l.limiter.release(slotsOf(&c.client, c.slotsHeld))
}
