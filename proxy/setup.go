package proxy

import (
	"net"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
)

// setup holds the state of a client connection from its accept until it is served or refused. Start reading at [setup.steps].
//
// The steps are ordinary blocking code. On Linux, they run in a coroutine (iter.Pull), which an event loop resumes when a socket is
// ready. Only the steps use these fields. Other code, such as the admin API, sees what [setup.exposeConnState] has copied to the conn.
type setup struct {
	listener *Listener
	conn     *conn
	settings *Settings
	stream   clientStream
	pending  *pendingPair // Other goroutines interrupt the setup by closing it.

	// handler points to the field mqtt or http if the protocol needs state. Both are part of the setup, so a handler costs no allocation.
	handler handler
	mqtt    mqttHandler
	http    httpHandler

	peer     access.Peer
	decision access.Decision[Route]
	login    reach.Login
	upstream net.Conn // The connection to the endpoint that has accepted the client, or nil before that.
	session  served.Session

	// exposeConnState copies these fields to the conn.
	client              client
	endpoint            endpointLink
	slotsHeld           limitSet        // The connection limits in which it holds a slot.
	moveObstacle        takeover.Reason // What rules out a live move to another endpoint.
	matchedPercentRoute bool            // It matches a route that takes only N % of its matches.

	reclaimedSlots slotSet        // Taken from a client that was too slow to log in; see reclaim.go.
	handshakeRules handshakeRules // Kept apart from settings, which pickUpReload may replace after the handshake.

	upgradedFromHTTP bool // The connection was admitted earlier, and has carried HTTP requests before this setup.
	headerRead       bool // The PROXY header has been read, if the connection has one.
	viaForwarder     bool // The peer is a load balancer, so the limits apply to the clients whose requests it forwards.
	refusing         bool // The client will be refused. Its first message is read only so that it can be answered.
}

// handler performs the steps of a setup that depend on the protocol. Each implementation has its own file, such as mqtt.go or http.go.
type handler interface {
	// read waits for the client's first message: CONNECT, the head of a request, or the preface of HTTP/2.
	read(s *setup) error
	// serve gets an access decision, and passes the sockets to the relay, the HTTP server or a gRPC upstream. If serve returns an error,
	// the connection is refused.
	serve(s *setup) error
	// refusalResponse returns the bytes that tell the client of a refusal, such as a CONNACK or an HTTP response, or nil to send nothing.
	refusalResponse(s *setup, r *refusal) []byte
}

// noRefusalResponse is embedded by handlers whose protocol has no way to tell a client why it is refused.
type noRefusalResponse struct{}

func (noRefusalResponse) refusalResponse(*setup, *refusal) []byte { return nil }

// newSetup returns the setup of a new connection. Setups are reused to avoid heap fragmentation. Freed setups would leave gaps between the
// connections' long-lived objects, and waste half of that memory.
func newSetup(a *arrival) *setup {
	l, tcp := a.conn.listener, a.pending.tcp
	s, reused := l.setups.Get().(*setup)
	if !reused {
		s = new(setup)
	}
	s.listener, s.settings, s.peer = l, l.settings.Load(), access.NewPeer(tcp)
	s.conn, s.pending = a.conn, &a.pending
	s.stream.conn, s.stream.tcp, s.stream.counters = tcp, tcp, &l.bytes
	s.stream.slowClientTimer = awaitedClient{reclaimer: &l.reclaimer, setup: s, conn: s.conn, tcp: tcp}
	s.client = newClient(s.peer.Addr())
	s.setProtocol(s.settings.Protocol)
	return s
}

// run performs the setup, and returns when the connection is served or refused. It puts s back into the pool, so s must not be used
// afterwards.
func (s *setup) run() {
	var err error
	returned := s.runCatchingPanic(func() { err = s.steps() })
	switch {
	case !returned:
		s.endAfterPanic()
	case err != nil:
		s.refuse(err)
	}
	pool := &s.listener.setups
	*s = setup{}
	pool.Put(s)
}

// runCatchingPanic calls f, and reports whether it has returned without a panic.
func (s *setup) runCatchingPanic(f func()) bool {
	return s.listener.relay.Guard().Run("the setup of a connection", f)
}

// endAfterPanic closes the connection after a panic, and releases what the setup holds. The panic may have happened at any step.
func (s *setup) endAfterPanic() {
	if s.conn.isServed() {
		s.conn.closeNow(reason.InternalError)
		return
	}
	s.stream.slowClientTimer.end()
	s.login.Abandon()
	s.refuse(&refusal{reason: reason.InternalError, status: 500, err: panics.ErrRecovered})
}

// steps leads a connection of any protocol through its setup. If steps returns an error, the caller refuses the connection.
func (s *setup) steps() error {
	s.keepLocalAddr()
	if s.stream.tcp.Admission() == budget.OnlyToAnswer { // Memory or files are exhausted: accepted only for a refusal.
		return s.answerShortage()
	}
	if err := s.admit(); err != nil {
		s.readBeforeRefusing(err)
		return err
	}
	if err := s.handshake(); err != nil {
		return err
	}
	if s.conn.Revoked() { // A CRL may have been loaded during the handshake, when this client's certificate was not known yet.
		return &refusal{reason: reason.Revoked, status: 403}
	}
	if err := s.handler.read(s); err != nil { // With Auto, this detects the protocol and changes the handler.
		return err
	}
	if !s.conn.markFirstMessage() { // A shutdown has limited the listener to gRPC.
		return &refusal{reason: reason.Shutdown, status: 503}
	}
	if err := s.protectHookReserve(); err != nil { // Some memory and files are reserved for EMQX's gRPC hooks.
		return err
	}
	return s.handler.serve(s)
}

func (s *setup) closeRequested() bool { return s.pending.Canceled() }

// exposeConnState makes what the setup has learned so far visible to other goroutines. It must not be called once the connection is served.
func (s *setup) exposeConnState() {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	c.client, c.endpoint, c.moveObstacle, c.matchedPercentRoute = s.client, s.endpoint, s.moveObstacle, s.matchedPercentRoute
	c.slotsHeld = s.slotsHeld &^ halfOpenLimit // The conn releases these slots when it ends. The slot of MaxHalfOpen is released earlier.
	c.setupBytesIn, c.setupBytesOut = s.stream.bytesIn, s.stream.bytesOut
}

func (s *setup) setProtocol(p Protocol) {
	s.client.protocolIndex = protocolIndexOf(p)
	switch s.client.protocol().name {
	case MQTT, MQTTOverWebSocket:
		s.handler = &s.mqtt
	case HTTP:
		s.handler = &s.http
	case GRPC:
		s.handler = grpcHandler{}
	case Auto:
		s.handler = autoHandler{}
	default:
		s.handler = tcpHandler{}
	}
	s.exposeConnState()
}

// pickUpReload switches to the listener's current settings, because a reload may have happened while the setup waited. The setup keeps its
// settings if the reload has changed the protocol or turned TLS on or off, because the client has begun under the old settings. A client
// that is read only to be refused also keeps its settings, which have shorter timeouts.
func (s *setup) pickUpReload() {
	current := s.listener.settings.Load()
	if !s.refusing && current.Protocol == s.settings.Protocol && (current.TLS == nil) == (s.settings.TLS == nil) {
		s.settings = current
	}
}

// serve ends the setup by calling add, which takes ownership of the sockets.
func (s *setup) serve(add func() (relay.Pair, error)) error {
	s.releaseSlots(halfOpenLimit)
	s.exposeConnState()
	s.recordRelayedLogin() // This comes before add, because the connection may end as soon as it is relayed.
	err := s.conn.serve(s.pending, add)
	if err != nil {
		s.listener.logins.Cancel(s.conn.id)
	}
	// Do not count a client that the endpoint's CONNACK refuses, or a connection that was already counted as HTTP.
	if err == nil && !s.client.connackRefused() && !s.upgradedFromHTTP {
		s.listener.servedTotal.Add(1)
	}
	return err
}
