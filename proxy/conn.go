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

// conn is one client connection, from accept to the line in the access log. There may be a million for days, so it has only what a served
// connection needs. A [setup] has the rest until then, and publishes here what it finds out.
type conn struct {
	listener   *Listener
	next, prev *conn // links of the listener's table
	id         uint64
	accepted   time.Duration // since listener.began
	packets    mqtt.Follower // unless the endpoint speaks WebSocket; here, because alone it takes three times its size in memory
	closing    atomic.Bool   // it was told to end, has ended, or was handed over to another process

	// mu guards the remaining fields. Once the connection is served, client and the counts are constant and may be read without it, and
	// countedIn belongs to whoever ends the connection. A live move changes endpoint, but never after the end.
	mu            sync.Mutex
	phase         phase
	countedIn     limitSet
	moveObstacle  takeover.Reason // why its CONNECT and CONNACK keep an MQTT client from moving live
	routedByShare bool            // a route with a share decides the client's upstream, or once did
	received      uint32          // bytes from the client during setup
	answered      uint32          // bytes to the client during setup
	pair          relay.Pair      // never nil; a [pendingPair] or a live move stands in for it
	client        client
	endpoint      endpointLink
}

// phase is how far a connection has come.
type phase byte

const (
	phaseAccepted phase = iota
	phaseOpened         // Its first message has come, while the listener still took such clients.
	phaseAnswered       // The client has got an endpoint's CONNACK.
	phaseServed
	phaseMoving // It is served, and a live move is in progress.
)

// since returns when the connection was accepted.
func (c *conn) since() time.Time { return c.listener.began.Add(c.accepted) }

func (c *conn) isServed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.phase >= phaseServed
}

func (c *conn) enter(p phase) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.phase = p
}

// serve calls add, which takes ownership of the sockets, and replaces the pending pair with its result.
func (c *conn) serve(pending *pendingPair, add func() (relay.Pair, error)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	closing, aborted := pending.state()
	if aborted {
		return &refusal{status: 503}
	}
	c.count(1) // first, because the connection may end at once
	pair, err := add()
	if err != nil {
		c.count(-1)
		return notTaken(err)
	}
	c.pair, c.phase = pair, phaseServed
	if closing != "" { // It was closed meanwhile, too late for a refusal.
		c.closePair(closing, 0)
	}
	return nil
}

// refused ends a connection that was never served.
func (c *conn) refused(rec accesslog.Record) {
	c.mu.Lock()
	c.pair = noPair // The pending pair would keep the closed socket in memory.
	c.mu.Unlock()
	c.finish(rec)
}

// done is called when both ends of a served connection are closed.
func (c *conn) done(res relay.Result) {
	outcome := balancer.Served
	if res.Reason == relay.UpstreamReset || c.client.connackCode > 0 {
		outcome = balancer.Broken
	}
	c.release(outcome)
	why, status := c.countEnd(res)
	end := c.recordEnd(res, why)
	c.trackReconnect(&end)
	c.noteEnd(res)
	c.finish(accesslog.Record{
		Status: status, Reason: why, Error: c.rememberEnd(res, &end),
		DisconnectBy: end.Disconnect.Sender.String(), DisconnectCode: end.Disconnect.Code,
		BytesReceived: res.FromClient, BytesSent: res.ToClient,
		UpstreamBytesSent: uint64(c.endpoint.sent) + res.ToUpstream, UpstreamBytesReceived: uint64(c.answered) + res.FromUpstream,
	})
}

// count adds n to the census of served connections.
func (c *conn) count(n int) {
	c.listener.census.change(usageOf(&c.client, c.endpoint.lease.Upstream()), n)
	if chains := c.client.extra.chains; chains != nil {
		c.listener.issuers.change(chains.Issuer(), n)
	}
}

// release returns what a connection holds because it is served.
func (c *conn) release(outcome balancer.Outcome) {
	c.endpoint.release(outcome)
	c.count(-1)
}

// finish is the common end of refused and done. It adds the bytes of the setup to those in rec.
func (c *conn) finish(rec accesslog.Record) {
	l := c.listener
	c.leave()
	r := l.records.Get().(*pooledRecord)
	*r = pooledRecord{Record: rec}
	r.BytesReceived += uint64(c.received)
	r.BytesSent += uint64(c.answered)
	c.describe(r)
	l.accessLog.Load().Log(&r.Record)
	*r = pooledRecord{} // keep no references to the connection
	l.records.Put(r)
	l.serving.Done()
}

// leave takes the connection out of the listener's table and limits.
func (c *conn) leave() {
	l := c.listener
	c.closing.Store(true)
	l.conns.remove(c)
	l.limiter.release(slotsOf(&c.client, c.countedIn))
}
