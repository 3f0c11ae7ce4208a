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

// setup is a connection that is not served yet. It is blocking code in one coroutine, which alone uses its fields. Other goroutines see
// what it publishes in the conn, and interrupt it through pending.
type setup struct {
	listener *Listener
	conn     *conn
	settings *Settings
	stream   clientStream
	pending  *pendingPair

	handler handler // One of the next two, if the protocol has state.
	mqtt    mqttHandler
	http    httpHandler

	peer     access.Peer
	decision access.Decision[Route]
	login    reach.Login
	upstream net.Conn // To the endpoint that has accepted the client; nil until one has.
	session  served.Session

	// These have the same meaning in conn, and publish copies them there.
	client        client
	endpoint      endpointLink
	countedIn     limitSet
	moveObstacle  takeover.Reason
	routedByShare bool

	reclaimed slots // The slots of the last slow client that was closed for this connection.

	resumed    bool // it has carried requests, and was admitted before them
	headerRead bool // the PROXY header was read, if there is one
	forwards   bool // the peer forwards requests of clients, to whom the limits apply
	refusing   bool // it is over a limit, and is read only to be told so
}

// handler sets up the connections of one protocol. Each has a file of its own.
type handler interface {
	// read waits for the client's first message: CONNECT, the head of a request, or the preface of HTTP/2.
	read(s *setup) error
	// serve gets an access decision and passes the sockets on. After an error the connection is refused.
	serve(s *setup) error
	// answer returns what tells the client of a refusal, or nil.
	answer(s *setup, r *refusal) []byte
}

// silent is embedded by handlers whose protocol has no way to tell a client why it is refused.
type silent struct{}

func (silent) answer(*setup, *refusal) []byte { return nil }

// newSetup returns the setup of a new connection. Setups are reused. If they were garbage between long-lived objects, half of that memory
// would be wasted.
func newSetup(a *arrival) *setup {
	l, tcp := a.conn.listener, a.pending.tcp
	s, reused := l.setups.Get().(*setup)
	if !reused {
		s = new(setup)
	}
	s.listener, s.settings, s.peer = l, l.settings.Load(), access.NewPeer(tcp)
	s.conn, s.pending = a.conn, &a.pending
	s.stream.conn, s.stream.tcp, s.stream.counters = tcp, tcp, &l.bytes
	s.stream.awaited = awaitedClient{reclaimer: &l.reclaimer, setup: s, conn: s.conn, tcp: tcp}
	s.client = newClient(s.peer.Addr())
	s.setProtocol(s.settings.Protocol)
	return s
}

// run returns when the connection is served or refused.
func (s *setup) run() {
	var err error
	returned := s.guarded(func() { err = s.steps() })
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

// guarded calls f, and reports whether it has returned without a panic.
func (s *setup) guarded(f func()) bool {
	return s.listener.relay.Guard().Run("the setup of a connection", f)
}

// endAfterPanic closes the connection, at whichever step it was.
func (s *setup) endAfterPanic() {
	if s.conn.isServed() {
		s.conn.closeNow(reason.InternalError)
		return
	}
	s.stream.awaited.end()
	s.login.Abandon()
	s.refuse(&refusal{reason: reason.InternalError, status: 500, err: panics.ErrRecovered})
}

// steps are the same for every protocol.
func (s *setup) steps() error {
	s.keepLocal()
	if s.stream.tcp.Admission() == budget.OnlyToAnswer {
		return s.answerShortage()
	}
	if err := s.admit(); err != nil {
		s.readBeforeRefusing(err)
		return err
	}
	if err := s.handshake(); err != nil {
		return err
	}
	if s.conn.Revoked() { // The reconciler may have applied a new CRL before this connection had its chains.
		return &refusal{reason: reason.Revoked, status: 403}
	}
	if err := s.handler.read(s); err != nil { // With Auto, this detects the protocol and changes the handler.
		return err
	}
	if !s.conn.open() {
		return &refusal{reason: reason.Shutdown, status: 503}
	}
	if err := s.checkReserve(); err != nil {
		return err
	}
	return s.handler.serve(s)
}

// publish shows other goroutines what is known so far. It must not be called once the connection is served.
func (s *setup) publish() {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	c.client, c.endpoint, c.moveObstacle, c.routedByShare = s.client, s.endpoint, s.moveObstacle, s.routedByShare
	c.countedIn = s.countedIn &^ halfOpenLimit // The conn releases these slots when it ends. The half-open slot is released earlier.
	c.received, c.answered = s.stream.received, s.stream.answered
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
	s.publish()
}

// renewSettings applies the settings of a reload while the connection waited, unless the kind of listener has changed.
func (s *setup) renewSettings() {
	now := s.listener.settings.Load()
	if !s.refusing && now.Protocol == s.settings.Protocol && (now.TLS == nil) == (s.settings.TLS == nil) {
		s.settings = now
	}
}

// serve ends the setup with add, which takes ownership of the sockets.
func (s *setup) serve(add func() (relay.Pair, error)) error {
	s.releaseSlots(halfOpenLimit)
	s.publish()
	s.noteRelayed() // First, because the connection may end at once.
	err := s.conn.serve(s.pending, add)
	if err != nil {
		s.listener.logins.Cancel(s.conn.id)
	}
	if err == nil && s.client.connackCode <= 0 && !s.resumed { // An endpoint's refusal is relayed too, and a resumed connection was counted before.
		s.listener.served.Add(1)
	}
	return err
}
