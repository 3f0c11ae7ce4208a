package proxy

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/takeover"
	"github.com/mqedge/mqedge/proxy/ws"
)

// conn is one client connection, from accept to the line in the access log. There may be a million for days, so what
// is only needed for the setup is in setupState.
type conn struct {
	listener   *Listener
	next, prev *conn // links of the listener's table
	id         uint64
	accepted   time.Duration // since listener.began
	connect    packedConnect
	lease      balancer.Lease
	extra      *extra        // nil for most; see readExtra and ensureExtra
	packets    mqtt.Follower // unless the protocol is MQTTOverWebSocket; here, because alone it takes three times its size in memory

	mu    sync.Mutex
	pair  relay.Pair  // nil during setup
	setup *setupState // nil afterwards

	peerIP        [16]byte
	peerPort      uint16
	keepAlive     uint16 // seconds, as agreed with the endpoint; 0 for none
	connackCode   int16  // sent to the client; -1 for none
	protocolIndex byte   // index into protocols
	tlsVersion    tlsVersion
	places        places
	kind          takeover.Reason // why its CONNECT and CONNACK keep an MQTT client from moving live; c.mu guards it
	sharesExtra   bool            // extra is read-only; see tlsExtras
	byShare       bool            // a share has taken part in where the client belongs; c.mu guards it
	closing       atomic.Bool     // it was told to end, has ended, or has moved to another process
	connectTime   micros          // to the endpoint that accepted it
	sent          uint32          // bytes to the endpoint during setup
	received      uint32          // bytes from the client during setup
	answered      uint32          // bytes from the endpoint during setup
}

// setupState is what a connection needs only until it is served.
type setupState struct {
	settings *Settings
	stream   *relay.Conn
	client   net.Conn // stream, or the TLS over it
	scratch  *scratchBuffers
	awaited  awaitedLinks

	peer     access.Peer
	decision access.Decision[Route]
	route    *Route // the upstream of the decision
	login    reach.Login

	resumed    bool // it has carried requests, and was admitted before them
	headerRead bool // the PROXY header was read, if there is one
	forwards   bool // the peer forwards requests of clients, to whom the limits apply
	halfOpen   bool // counted in listener.halfOpen
	refusing   bool // it is over a limit, and is read only to be told so

	// c.mu guards these:
	opened       bool          // its first message has come, while the listener still took such clients
	closing      string        // reason to end the connection; "" for none
	pendingClose gracefulClose // how to end it once it is served; zero for none
	aborted      bool          // it was ended at once
	connackSent  bool          // the client got the endpoint's CONNACK

	// Of MQTT:
	first   []byte      // CONNECT, as it came
	kept    []byte      // the CONNECT packet that the endpoint gets; nil unless the client may move live
	held    []byte      // what the client sent after it; see forwardHeld
	upgrade *ws.Upgrade // the request for a WebSocket

	// Of HTTP:
	http1    bool // the head of a request has come
	http2    bool // the client has begun with HTTP/2
	redirect bool // the client sends HTTP where TLS is required
}

func newConn(l *Listener, stream *relay.Conn) *conn {
	s := l.settings.Load()
	c := &conn{
		listener: l, id: l.lastID.Add(1), accepted: time.Since(l.began),
		protocolIndex: protocolIndexOf(s.Protocol), connackCode: -1, setup: l.setupPool.Get().(*setupState),
	}
	*c.setup = setupState{settings: s, stream: stream, client: stream, peer: access.NewPeer(stream)}
	c.setPeer(c.setup.peer.Addr())
	return c
}

// since returns when the connection was accepted.
func (c *conn) since() time.Time { return c.listener.began.Add(c.accepted) }

// scratchBuffers hold the first bytes of a connection. They are reused when serve has ended.
type scratchBuffers struct {
	first   [512]byte // from the client
	answer  [512]byte // from the endpoint
	opening [768]byte // to the endpoint; before that, what peek reads
}

// serve is the setup of a connection. It ends when the connection has been handed over or refused.
func (c *conn) serve() {
	scratch := c.listener.scratchPool.Get().(*scratchBuffers)
	defer c.listener.scratchPool.Put(scratch)
	c.setup.scratch = scratch
	if err := c.setUp(); err != nil {
		c.refuse(err)
	}
}

// setUp has the steps that are the same for every protocol.
func (c *conn) setUp() error {
	if err := c.admit(); err != nil {
		c.readBeforeRefusing(err)
		return err
	}
	if err := c.handshake(); err != nil {
		return err
	}
	if err := c.checkRevoked(); err != nil {
		return err
	}
	if err := c.protocol().read(c); err != nil { // with Auto, this detects the protocol
		return err
	}
	if err := c.checkStopping(); err != nil {
		return err
	}
	if err := c.checkReserve(); err != nil {
		return err
	}
	return c.protocol().serve(c)
}

// unreader is a client's connection. All types that the relay returns implement it.
type unreader interface {
	net.Conn
	Unread([]byte)
}

// peek reads from the client until enough returns true. What it has read stays to be read. A timeout of 0 means none.
func (c *conn) peek(timeout time.Duration, enough func([]byte) bool) ([]byte, error) {
	client := c.setup.client.(unreader)
	if timeout > 0 {
		client.SetReadDeadline(time.Now().Add(timeout))
		defer client.SetReadDeadline(time.Time{})
	}
	c.awaitClient()
	defer c.clientCame()
	buf := c.setup.scratch.opening[:0]
	for {
		n, err := client.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		if done := enough(buf); done || err != nil {
			buf = bytes.Clone(buf) // the connection may keep it for longer than the setup
			client.Unread(buf)
			if done {
				err = nil
			}
			return buf, err
		}
		if len(buf) == cap(buf) {
			buf = append(make([]byte, 0, 2*cap(buf)), buf...)
		}
	}
}

// incomplete returns the refusal after peek has failed. timeout is the reason if the time was up.
func incomplete(received []byte, err error, timeout string) *refusal {
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	if dial.IsTimeout(err) {
		r.reason = timeout
	}
	if len(received) == 0 {
		r.err = nil // a port scan, or the health check of a load balancer
	}
	return r
}

// handOver calls add, which takes over the connection, and ends the setup.
func (c *conn) handOver(add func() (relay.Pair, error)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.setup.aborted {
		return &refusal{status: 503}
	}
	c.releaseHalfOpen()
	c.count() // first, because the connection may end at once
	pair, err := add()
	if err != nil {
		return notTaken(err)
	}
	pendingClose := c.setup.pendingClose
	// Reuse the state. If it were garbage between long-lived objects, half of that memory would be wasted. It is not
	// reused after a refusal, when others may still write to it.
	*c.setup = setupState{}
	c.listener.setupPool.Put(c.setup)
	c.pair, c.setup = pair, nil
	if pendingClose.reason != "" { // it was closed meanwhile, too late for a refusal
		c.closePair(pendingClose, 0)
	}
	return nil
}

// notTaken returns the refusal for a connection that could not be handed over.
func notTaken(err error) *refusal {
	if dial.IsLocal(err) {
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	}
	return &refusal{reason: reason.ClientGone, status: 400, err: err}
}

// done is called when both ends are closed.
func (c *conn) done(res relay.Result) {
	outcome := balancer.Served
	if res.Reason == relay.UpstreamReset || c.connackCode > 0 {
		outcome = balancer.Broken
	}
	c.releaseSource()
	c.releaseLease(outcome)
	why, status := c.countEnd(res)
	c.trackReconnect(why)
	c.finish(accesslog.Record{
		Status: status, Reason: why, Error: c.rememberEnd(res),
		BytesReceived: uint64(c.received) + res.FromClient, BytesSent: uint64(c.answered) + res.ToClient,
		UpstreamBytesSent: uint64(c.sent) + res.ToUpstream, UpstreamBytesReceived: uint64(c.answered) + res.FromUpstream,
	})
}

// countEnd counts the end of a relayed connection, and returns its reason and status for the access log.
func (c *conn) countEnd(res relay.Result) (why string, status int) {
	if c.connackCode > 0 {
		return reason.UpstreamDeclined, c.countDeclined()
	}
	why = string(res.Reason)
	if c.missedKeepAlive(res) {
		why = reason.KeepAlive
	}
	c.listener.closed.add(why)
	return why, 200
}

// releaseLease ends the lease of a served connection.
func (c *conn) releaseLease(outcome balancer.Outcome) {
	lease := c.lease // Done writes to it, while a live move may copy the original.
	lease.Done(outcome)
}

// finish is the common end of refuse and done.
func (c *conn) finish(rec accesslog.Record) {
	l := c.listener
	c.leave()
	r := l.records.Get().(*pooledRecord)
	*r = pooledRecord{Record: rec}
	c.describe(r)
	l.accessLog.Load().Log(&r.Record)
	*r = pooledRecord{} // keep no references to the connection
	l.records.Put(r)
	l.serving.Done()
}

// leave releases the connection's places in the listener.
func (c *conn) leave() {
	l := c.listener
	c.closing.Store(true)
	c.uncount()
	l.conns.remove(c)
	if c.places&placed != 0 {
		l.places.Add(-1)
		l.admitWaiting()
	}
	if c.places&placedByIP != 0 {
		l.releasePlaceOf(c.from().Addr())
	}
}
