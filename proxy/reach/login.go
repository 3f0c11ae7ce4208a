// Package reach finds an endpoint that accepts a new MQTT or TCP client. Package proxy uses it for each new client, and package livemove
// uses it to log a connected client in at another node (a "live move"). Start reading at [Login.Run].
//
// A [Login] picks an endpoint, connects to it, sends the PROXY header and the client's CONNECT, and waits for the CONNACK. If the endpoint
// fails, the Login tries the next endpoint, while the client keeps waiting.
//
// Afterwards, the Login tells the pool which endpoints are to blame (blame.go). For example, if node1 closes the connection after CONNECT
// and node2 accepts the same CONNECT, the failure counts against node1. If both nodes close the connection, the client may be at fault, so
// the pool only probes them.
//
// The package never touches the client's connection directly. It reaches the client only through the interfaces [Caller] and [Client].
package reach

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/ws"
)

const (
	// StaleAfter is how long a CONNECT may be delayed before mqedge checks that its client still waits. The client may have given up and
	// connected again, and its old CONNECT would then close the new connection (MQTT-3.1.4-3).
	StaleAfter = 100 * time.Millisecond
	// A login begins no further attempt once it has lasted [Login].Timeout plus retryGrace; see [Login.isTooLateForAnother].
	retryGrace = 5 * time.Second
)

// Caller is the code that runs a login, in a coroutine of an event loop or in a goroutine.
type Caller interface {
	// Open connects to an address, as [dial.Dialer.Open] does.
	Open(d *dial.Dialer, addr string, header []byte) (c dial.Conn, unsent []byte, err error)
	// Canceled reports whether no further endpoint is to be tried.
	Canceled() bool
}

// Client is an MQTT client that waits for its CONNACK.
type Client interface {
	// Left reports whether the client has given up.
	Left() bool
	// Authenticate gives the client the endpoint's AUTH packet, which begins with b, and gives the endpoint the client's response (MQTT 5.0
	// section 4.12). If the client fails, the error is [ErrClientLeft] or [ErrClientSilent].
	Authenticate(endpoint io.ReadWriter, b []byte) error
}

// Upgrade writes the request for a WebSocket. [ws.Upgrade] and [ws.Request] implement it.
type Upgrade interface {
	AppendRequest(dst []byte, key string, client netip.AddrPort) []byte
}

// Login is the search for one client's endpoint. Set the exported fields, and call [Login.Run] once.
type Login struct {
	Caller   Caller
	Upstream balancer.Picker
	Search   balancer.Search
	Dialer   *dial.Dialer
	Origin   dial.Origin
	Header   []byte // The PROXY header, if any. Run may append to it, to send it in one write with the next bytes.

	Timeout     time.Duration // How long each endpoint may take to respond. It also limits retries; see retryGrace.
	MaxTimeout  time.Duration // The limit if the wait is extended beyond Timeout; see [Login.decideToKeepWaiting].
	OneEndpoint bool          // Once any bytes were sent to an endpoint, no other is tried.

	Upgrade       Upgrade        // nil without WebSocket
	From          netip.AddrPort // The client's address, as endpoints are told it.
	WebSocketPort int            // 0 means the port in the endpoint's address.

	// These are for MQTT. Without Connect they are not used, and Run succeeds as soon as an endpoint has accepted the connection.
	Connect     []byte // The CONNECT packet, in frames if there is an Upgrade.
	Level       byte   // The protocol level in Connect.
	Translated  []byte // Connect translated to MQTT 5, or nil. See [Login.try].
	Client      Client
	Takeover    Takeover     // Coordinates the login with a live move. Otherwise nil.
	ClientKey   balancer.Key // Identifies a client that chose its own id. If it is 0, From identifies the client.
	MaxResponse int          // The maximum size of CONNACK in bytes.
	Buffer      []byte       // Optional space for the response, used if the response fits.

	current        attempt
	searchBegan    time.Time
	extension      time.Duration // How long a response was awaited beyond Timeout.
	attemptBegan   time.Time
	suspects       []suspect // Failed attempts for which the blame is not decided yet.
	failed         []accesslog.Attempt
	authenticating bool // The client has received an AUTH packet, so no other endpoint can serve it.

	// As local variables, these would be allocated for every connection.
	attemptDialer dial.Dialer    // Dialer for this client's Origin.
	synWatch      balancer.Watch // It makes a dial give up early on an unanswered SYN.
}

// Endpoint is a connection to an endpoint that has accepted a client. Its owner ends the lease and releases the source port.
type Endpoint struct {
	Conn        net.Conn
	Lease       balancer.Lease
	Source      ports.Use
	ConnectTime time.Duration
	Sent        int    // The number of bytes that the endpoint has been sent.
	Unread      []byte // Bytes received after the WebSocket handshake, still to be relayed. Empty if there was a CONNECT.
}

// Release releases the source port and the lease of a closed connection, without affecting the endpoint's health.
func (e *Endpoint) Release() {
	e.Source.Release()
	e.Lease.Done(noBlame)
}

// Run tries endpoints until one accepts the connection and, if there is a CONNECT, responds to it. The error is an [*Error] if all that
// were tried have failed. Otherwise it is [balancer.ErrNoEndpoint], [ErrCanceled], [ErrClientLeft] or [ErrClientSilent].
func (l *Login) Run() (Endpoint, Response, error) {
	// In a live move, a refusal is harmless to the client, so endpoints that have refused logins stay eligible.
	l.Search.Harmless = l.Takeover != nil
	// NoRetry: no other endpoint is tried if one accepts the connection and then closes it.
	l.Search.NoRetry = len(l.Connect) == 0 || l.OneEndpoint || l.Search.Tries == 1
	e, r, err := l.tryEach()
	accepted := err == nil && r.Complete && r.ReasonCode == 0
	for i := range l.suspects {
		l.suspects[i].settle(accepted)
	}
	return e, r, err
}

// Abandon releases what Run still holds after it has panicked, without blaming any endpoint. After a Run that has returned it does nothing.
func (l *Login) Abandon() {
	a := &l.current
	if a.conn.Conn != nil {
		a.conn.Reset()
	}
	a.lease.Done(noBlame)
	for i := range l.suspects {
		l.suspects[i].lease.Done(noBlame)
	}
}

// Failed returns the attempts of Run that have failed.
func (l *Login) Failed() []accesslog.Attempt { return l.failed }

// Started returns the start time of Run's last attempt.
func (l *Login) Started() time.Time { return l.attemptBegan }

// tryEach tries one endpoint after the other, until one has served the client, the client is gone, or no other may be tried.
func (l *Login) tryEach() (Endpoint, Response, error) {
	a := &l.current
	l.searchBegan = time.Now()
	var last *Error
	for !l.Caller.Canceled() {
		lease, err := l.Search.Next(l.Upstream)
		switch {
		case err != nil && last != nil: // The last endpoint's error is more useful than ErrNoEndpoint.
			return Endpoint{}, Response{}, last
		case err != nil:
			return Endpoint{}, Response{}, err
		}
		for i := range l.suspects {
			l.suspects[i].detectClusterStall(&lease)
		}
		*a = attempt{lease: lease, login: l}
		l.attemptBegan = time.Now()
		r, err := l.try()
		if err == nil {
			return a.commit(), r, nil
		}
		lasted := time.Since(l.attemptBegan)
		l.failed = append(l.failed, accesslog.Attempt{
			Addr: lease.Addr(), Name: lease.Name(), Node: lease.Node(), ConnectTime: a.connectTime, Failed: true, Lasted: lasted,
		})
		if isClientGone(err) || err == ErrCanceled {
			a.lease.Done(noBlame)
			return Endpoint{}, Response{}, err
		}
		last = last.withFailure(&lease, err)
		l.Search.Failed(&lease, err)
		l.blameOrDefer(err, lasted)
		if !l.mayTryAnother(err) {
			return Endpoint{}, Response{}, last
		}
	}
	return Endpoint{}, Response{}, ErrCanceled
}

// mayTryAnother reports whether the search goes on after the current attempt has failed. It ends if the client is bound to this endpoint,
// if the time is up, or if the process can open no more files.
func (l *Login) mayTryAnother(err error) bool {
	usedItsOneEndpoint := l.OneEndpoint && l.current.bytesSent > 0 // The endpoint may have received CONNECT.
	if l.authenticating || usedItsOneEndpoint {
		return false
	}
	return !l.isTooLateForAnother() && !dial.IsExhausted(err)
}

// Frame wraps a packet in a WebSocket frame if the login uses WebSocket, and otherwise returns it unchanged.
func (l *Login) Frame(packet []byte) []byte {
	if l.Upgrade != nil {
		return ws.AppendClientFrame(nil, packet)
	}
	return packet
}

// logIn connects to the endpoint of the current attempt, and waits for the response to a CONNECT, if there is one. After an error the
// connection is closed. The exception is errNoSession: the endpoint has accepted the login, so it must still be sent a DISCONNECT.
func (l *Login) logIn(connect []byte, level byte) (Response, error) {
	a := &l.current
	addr := l.address()
	a.connect = connect
	a.level = level
	l.synWatch = l.Search.Watch(&a.lease)
	l.attemptDialer = l.Dialer.Watched(&l.synWatch)
	if err := l.connect(&l.attemptDialer, addr); err != nil {
		return Response{}, err
	}
	a.lease.Established(a.connectTime)
	r, err := l.awaitConnack()
	if err != nil && err != errNoSession {
		a.abandon(err)
	}
	return r, err
}

// address returns where to connect in the current attempt. If that is a separate WebSocket port, it tells the lease, because failures there
// say nothing about the endpoint's MQTT port.
func (l *Login) address() string {
	lease := &l.current.lease
	if l.Upgrade == nil {
		return lease.Addr()
	}
	addr, err := dial.AtPort(lease.Addr(), l.WebSocketPort)
	if err != nil || addr == lease.Addr() {
		return lease.Addr()
	}
	lease.UseOtherPort()
	return addr
}

// connect dials addr, and sends the PROXY header, the request for a WebSocket and CONNECT.
func (l *Login) connect(d *dial.Dialer, addr string) error {
	a := &l.current
	start := time.Now()
	defer func() { a.connectTime = time.Since(start) - a.holdTime }()
	l.attemptDialer = d.For(l.Origin)
	conn, unsent, err := l.Caller.Open(&l.attemptDialer, addr, l.Header)
	a.conn = conn
	if err != nil {
		return err
	}
	a.bytesSent = len(l.Header) - len(unsent)
	if l.Upgrade != nil {
		if err := l.upgrade(unsent); err != nil {
			a.abandon(err)
			return certs.Explain(err)
		}
		unsent = nil
	}
	if l.Takeover != nil { // In a live move, the client's packets must be held back before CONNECT is sent.
		if err := l.awaitClientHeld(); err != nil {
			a.conn.Close()
			return err
		}
	}
	if l.isConnectStale() {
		a.conn.Close() // No reset is needed, because CONNECT was not sent.
		return ErrClientLeft
	}
	if err := a.sendConnect(unsent); err != nil {
		a.abandon(err)
		return certs.Explain(err)
	}
	return nil
}

// isConnectStale reports whether the CONNECT must not be sent because its client has given up; see [StaleAfter].
func (l *Login) isConnectStale() bool {
	if len(l.current.connect) == 0 {
		return false
	}
	return time.Since(l.searchBegan) > StaleAfter && l.Client.Left()
}

// upgrade requests a WebSocket from the endpoint.
func (l *Login) upgrade(unsentProxyHeader []byte) error {
	a := &l.current
	key := ws.NewKey()
	_, err := a.Write(l.Upgrade.AppendRequest(unsentProxyHeader, key, l.From))
	if err == nil {
		a.unread, err = ws.ReadAccepted(a.conn.Conn, key)
	}
	switch {
	case dial.IsClosedByPeer(err): // The request may be the cause: Mosquitto closes the connection if the cookies are large.
		return fmt.Errorf("%w, it closed the connection: %w", errNoUpgrade, err)
	case err != nil && !hasAnswered(err):
		return fmt.Errorf("%w: %w", errNoUpgrade, err)
	}
	return err
}

func closedEarly(err error) error {
	return fmt.Errorf("%w: %w", errClosed, err)
}
