package proxy

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// mqttLinger is how long one direction of an MQTT connection may outlive the other. MQTT does not use half-close; the
// time is for bytes on their way.
const mqttLinger = 5 * time.Second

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
	sharesExtra   bool   // extra is read-only; see tlsExtras
	leaving       bool   // closePair was called; c.mu guards it
	connectTime   micros // to the endpoint that accepted it
	sent          uint32 // bytes to the endpoint during setup
	received      uint32 // bytes from the client during setup
	answered      uint32 // bytes from the endpoint during setup
}

// setupState is what a connection needs only until it is relayed.
type setupState struct {
	settings     *Settings
	route        *Route // where the client goes; set by chooseRoute
	stream       *relay.Conn
	dialled      netip.AddrPort // the address that the client dialled, according to its PROXY header; else zero
	closing      string         // reason to end the connection; "" for none
	pendingClose gracefulClose  // how to end it once it is relayed; zero for none
	aborted      bool           // it was ended at once
	connackSent  bool           // the client got the endpoint's CONNACK
	header       bool           // the PROXY header was read, if there is one
	halfOpen     bool           // counted in listener.halfOpen
	refusing     bool           // it is read only to be refused with a CONNACK

	authenticating bool // the client got an AUTH packet of an endpoint
	awaited        awaitedLinks

	client    net.Conn       // from CONNECT on, or if it has carried requests; stream, or the TLS over it
	held      []byte         // what the client sent after CONNECT; see forwardHeld
	pending   pendingConnack // reads the endpoint's answer to CONNECT
	scratch   *scratchBuffers
	offloaded *tlsNames   // of the client's TLS connection, if it ends at a load balancer
	forwards  bool        // the peer forwards requests of clients, to whom the limits apply
	upgrade   *ws.Upgrade // of MQTT over WebSocket
	http2     bool        // the client has begun with HTTP/2
	redirect  bool        // the client sends HTTP where TLS is required
	rest      []byte      // bytes from the endpoint after its answer to the upgrade
}

func newConn(l *Listener, stream *relay.Conn) *conn {
	s := l.settings.Load()
	c := &conn{
		listener: l, id: l.lastID.Add(1), accepted: time.Since(l.began),
		protocolIndex: protocolIndexOf(s.Protocol), connackCode: -1, setup: l.setupPool.Get().(*setupState),
	}
	*c.setup = setupState{settings: s, stream: stream}
	c.setPeer(unmap(stream.Peer()))
	return c
}

func unmap(ap netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}

// since returns when the connection was accepted.
func (c *conn) since() time.Time { return c.listener.began.Add(c.accepted) }

// scratchBuffers hold the first bytes of a connection. They are reused when serve has ended.
type scratchBuffers struct {
	first   [512]byte // from the client
	answer  [512]byte // from the endpoint
	opening [768]byte // to the endpoint
}

// serve is the setup of a connection. It ends when the relay has taken over, or the connection was refused.
func (c *conn) serve() {
	stream := c.setup.stream
	scratch := c.listener.scratchPool.Get().(*scratchBuffers)
	defer c.listener.scratchPool.Put(scratch)
	c.setup.scratch = scratch
	if err := c.identify(stream); err != nil {
		c.refuseUnread(stream, err)
		return
	}
	client, err := c.handshake(stream)
	if err != nil {
		c.refuse(stream, err)
		return
	}
	if c.protocol() == Auto {
		if err := c.detect(client); err != nil {
			c.refuse(client, err)
			return
		}
	}
	if c.protocol() == HTTP {
		if err := c.serveRequests(client); err != nil {
			c.refuse(client, err)
		}
		return
	}
	first, err := c.readConnect(client)
	if err != nil {
		c.refuse(client, err)
		return
	}
	if err := c.admitForwarded(stream); err != nil {
		c.refuse(client, err)
		return
	}
	if err := c.chooseRoute(stream); err != nil {
		c.refuse(client, err)
		return
	}
	if c.protocol() == GRPC {
		if err := c.serveCalls(client); err != nil {
			c.refuse(client, err)
		}
		return
	}
	upstream, answer, err := c.reach(first)
	if err != nil {
		c.refuse(client, err)
		return
	}
	if err := c.relay(client, upstream, first, answer); err != nil {
		upstream.Close()
		c.releaseSource()
		c.lease.Done(balancer.Broken)
		c.refuse(client, err)
	}
}

// identify finds out who the client is, from the PROXY header if the peer is trusted to send one, and whether it is
// allowed to connect.
func (c *conn) identify(stream *relay.Conn) error {
	if c.setup.client != nil { // it has carried requests, and was identified before them
		return c.takeHalfOpen()
	}
	if err := c.takePlace(stream); err != nil {
		return err
	}
	s := c.setup.settings
	trusted := contains(s.Trust, c.peer().Addr())
	if trusted {
		if err := c.readProxyHeader(stream); err != nil {
			return err
		}
	}
	c.setup.header = true
	if c.setup.forwards = c.isForwarder(); !c.setup.forwards {
		if err := c.allowed(); err != nil {
			return err
		}
		if err := c.takePlaceByIP(); err != nil {
			return err
		}
	}
	if err := c.takeHalfOpen(); err != nil {
		return err
	}
	if s.Trust != nil && !trusted {
		if err := c.refuseProxyHeader(stream); err != nil {
			return err
		}
	}
	if c.setup.forwards {
		return nil
	}
	return c.waitTurn(stream)
}

// readConnect reads the CONNECT packet of an MQTT client, to be forwarded unchanged. What came after it is held.
func (c *conn) readConnect(client net.Conn) ([]byte, error) {
	s := c.setup.settings
	if !c.protocol().isMQTT() {
		return nil, nil
	}
	client.SetReadDeadline(time.Now().Add(s.ConnectTimeout))
	c.awaitClient()
	defer c.clientCame()
	var connect mqtt.Connect
	var first []byte
	var err error
	if c.protocol() == MQTTOverWebSocket {
		connect, first, err = c.readUpgradedConnect(client)
	} else {
		connect, first, err = mqtt.ReadConnect(client, c.setup.scratch.first[:], s.MaxConnectSize)
	}
	c.countReceived(len(first))
	if err == nil {
		c.setup.client = client
		first, c.setup.held = c.split(first, connect.Size)
		c.mu.Lock() // Connections may read it from now on
		c.connect = packConnect(connect)
		c.mu.Unlock()
		return first, c.checkBlocked() // after the above, so that a block finds the connection in one of the two places
	}
	if r, ok := errors.AsType[*refusal](err); ok {
		return nil, r
	}
	reason, status := reasonClientGone, 400
	var bad *ws.RefusalError
	switch {
	case errors.As(err, &bad):
		reason, status = reasonNotWebSocket, bad.Status
	case errors.Is(err, ws.ErrProtocol), errors.Is(err, ws.ErrText):
		reason = reasonNotWebSocket
	case errors.Is(err, mqtt.ErrTooLarge):
		reason = reasonConnectTooLarge
	case errors.Is(err, mqtt.ErrNotConnect):
		reason = reasonNotMQTT
	case errors.Is(err, mqtt.ErrMalformed):
		reason = reasonMalformedConnect
	case isTimeout(err):
		reason = reasonConnectTimeout
	}
	if err == io.EOF {
		err = nil // a port scan, or the health check of a load balancer
	}
	return nil, &refusal{reason: reason, status: status, err: err}
}

// relay sends the endpoint's answer to the client, and hands both connections to the relay. On error it has taken
// neither.
func (c *conn) relay(client, upstream net.Conn, first, answer []byte) error {
	if c.isClosing() {
		return &refusal{status: 503}
	}
	if c.connect.assigned { // else it was checked before an endpoint was tried
		if err := c.checkBlocked(); err != nil {
			return err
		}
	}
	s := c.setup.settings
	o := relay.Options{Idle: s.IdleTimeout, Counters: &c.listener.bytes}
	var packets follower
	if c.protocol().isMQTT() {
		o.Linger = mqttLinger
		packets = c.follow(first, answer)
		o.Follow = packets
		if c.keepAlive > 0 {
			o.Idle, o.IdleClient = s.keepAliveTimeout(c.keepAlive), true
		}
	}
	if len(answer) > 0 {
		forwarded := c.connackCode <= 0 && c.forwardHeld(client, upstream, packets)
		c.mu.Lock()
		c.setup.connackSent = true
		c.mu.Unlock()
		// Count first: a client that has the answer may read the counters at once.
		c.countConnack()
		c.observeConnack()
		c.listener.bytes.ToClient.Add(uint64(len(answer)))
		client.SetWriteDeadline(time.Now().Add(finalPacketTimeout))
		if _, err := client.Write(answer); err != nil && !forwarded { // else the endpoint still has to read what it got
			return &refusal{reason: reasonClientGone, status: 400, err: err}
		}
		c.answered += uint32(len(answer))
	}
	return c.handOver(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		upstream.SetDeadline(time.Time{})
		return c.listener.relay.Add(client, upstream, o, c.done)
	})
}

// serveCalls hands the connection to the component that serves gRPC calls. On error it was not taken.
func (c *conn) serveCalls(client net.Conn) error {
	if c.isClosing() {
		return &refusal{status: 503}
	}
	c.listener.callers.Add(1)
	err := c.handOver(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		return c.setup.route.Calls.Add(client, &c.listener.bytes, func(res relay.Result) {
			c.listener.callers.Add(-1)
			c.done(res)
		})
	})
	if err != nil {
		c.listener.callers.Add(-1)
	}
	return err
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
	if isLocal(err) {
		return &refusal{reason: reasonLocalLimit, status: 500, err: err}
	}
	if err != nil {
		return &refusal{reason: reasonClientGone, status: 500, err: err}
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

// takeHalfOpen counts the connection towards MaxHalfOpen.
func (c *conn) takeHalfOpen() error {
	if c.setup.halfOpen = take(&c.listener.halfOpen, c.setup.settings.MaxHalfOpen); !c.setup.halfOpen {
		return &refusal{reason: reasonMaxHalfOpen, status: 503}
	}
	return nil
}

// releaseHalfOpen stops counting the connection as half open.
func (c *conn) releaseHalfOpen() {
	if c.setup.halfOpen {
		c.setup.halfOpen = false
		c.listener.halfOpen.Add(-1)
	}
}

func (c *conn) countConnack() {
	if c.connackCode >= 0 {
		c.listener.connacks[c.connackCode].Add(1)
	}
}

// done is called when both ends are closed.
func (c *conn) done(res relay.Result) {
	outcome := balancer.Served
	if res.Reason == relay.UpstreamReset || c.connackCode > 0 {
		outcome = balancer.Broken
	}
	c.releaseSource()
	c.lease.Done(outcome)
	reason := string(res.Reason)
	if c.keepAlive > 0 && res.Reason == relay.IdleTimeout {
		reason = reasonKeepAlive
	}
	c.listener.closed.add(reason)
	c.finish(accesslog.Record{
		Status: 200, Reason: reason, Error: c.rememberEnd(res),
		BytesReceived: uint64(c.received) + res.FromClient, BytesSent: uint64(c.answered) + res.ToClient,
		UpstreamBytesSent: uint64(c.sent) + res.ToUpstream, UpstreamBytesReceived: uint64(c.answered) + res.FromUpstream,
	})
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
