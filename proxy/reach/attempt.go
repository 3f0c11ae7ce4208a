package reach

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// overdueAfter is how long an endpoint may take to answer CONNECT before its health is probed. The delay alone is no failure, because a
// healthy broker may be waiting for a database or a hook server.
const overdueAfter = 3 * time.Second

// Response is what an endpoint has sent after CONNECT.
type Response struct {
	mqtt.Connack
	Complete bool   // Whether Connack was parsed. A packet that exceeds [Login].MaxResponse is passed on unparsed.
	Bytes    []byte // All that was read, for the client.

	Translated bool // The client's CONNECT was translated to MQTT 5, so Bytes are MQTT 5.
}

// attempt is one try of a [Login] at one endpoint.
type attempt struct {
	conn         dial.Conn
	lease        balancer.Lease
	login        *Login
	connect      []byte        // The CONNECT that the endpoint gets. Empty for a TCP client.
	level        byte          // The protocol level in connect.
	connectTime  time.Duration // The time spent on connecting and sending CONNECT, excluding holdTime.
	holdTime     time.Duration // How long a live move waited in [Takeover].Hold.
	connectSent  bool          // The endpoint may have received CONNECT, if there is one.
	bytesSent    int
	unread       []byte    // Bytes that were read beyond the WebSocket handshake.
	waitingSince time.Time // When the wait for the next packet began.
}

// awaitConnack reads the endpoint's response to CONNECT, after any exchange of AUTH packets. A refusal after which another endpoint should
// be tried is returned as an error.
func (l *Login) awaitConnack() (Response, error) {
	a := &l.current
	if len(a.connect) == 0 {
		return Response{}, nil
	}
	r, err := l.readConnack()
	for errors.Is(err, mqtt.ErrAuthFirst) {
		a.lease.Answered(time.Since(a.waitingSince))
		l.authenticating = true
		err = l.Client.Authenticate(a, r.Bytes)
		if err != nil {
			break
		}
		r, err = l.readConnack()
	}
	switch {
	case err == nil:
		return l.judgeConnack(r)
	case errors.Is(err, mqtt.ErrTooLarge): // The packet is passed on unparsed, and the client and the endpoint continue.
		l.recordResponse(r.ReasonCode) // The code is still 0, so the pool counts the login as accepted.
		return r, nil
	case errors.Is(err, mqtt.ErrNotConnack), gaveUpWaiting(err):
		return Response{}, err
	}
	return Response{}, closedEarly(err)
}

// judgeConnack returns r if the CONNACK is final, or an error if this attempt has failed.
//
// When a connected client moves to another node (a live move), the node must accept the client and have its session. In an ordinary login,
// even a refusal is final, unless it is temporary, such as "server busy", and another endpoint may be tried.
func (l *Login) judgeConnack(r Response) (Response, error) {
	a := &l.current
	liveMove := l.Takeover != nil
	refused := r.ReasonCode != 0
	switch {
	case liveMove && refused: // A node has accepted these credentials before, so the fault may be this node's.
		return Response{}, &Declined{a.level, r.ReasonCode, r.Bytes}
	case liveMove && !r.SessionPresent:
		return Response{}, errNoSession
	case mqtt.Retryable(a.level, r.ReasonCode):
		declined := &Declined{a.level, r.ReasonCode, r.Bytes}
		boundToEndpoint := l.OneEndpoint || l.authenticating
		if !boundToEndpoint {
			return Response{}, declined
		}
		if mayBeClientOrEndpointFault(declined) {
			a.lease.Suspect() // Ask the pool to probe the endpoint.
		}
		return r, nil
	}
	l.recordResponse(r.ReasonCode)
	return r, nil
}

// recordResponse tells the pool that the endpoint has answered, and whether it has accepted the login.
func (l *Login) recordResponse(reasonCode byte) {
	lease := &l.current.lease
	took := time.Since(l.current.waitingSince)
	lease.Answered(took)
	if reasonCode == 0 {
		lease.LoginAccepted(took)
	} else {
		lease.LoginRefused(l.Search.Key)
	}
}

// gaveUpWaiting reports whether mqedge has stopped waiting for CONNACK although the endpoint's connection was still open.
func gaveUpWaiting(err error) bool {
	return err == errConnackTimeout || err == errEjected || isClientGone(err)
}

// readConnack reads the next packet of the endpoint, which should be CONNACK.
func (l *Login) readConnack() (r Response, err error) {
	a := &l.current
	a.waitingSince = time.Now()
	if l.Upgrade == nil {
		r.Connack, r.Bytes, err = mqtt.ReadConnack(a, l.Buffer, a.level, l.MaxResponse)
	} else {
		r.Connack, r.Bytes, err = ws.ReadConnack(a, a.unread, a.level, l.MaxResponse)
	}
	a.unread = nil
	r.Complete = err == nil
	return r, err
}

// Read waits for the response to CONNECT. After every few seconds without a response, it tells the pool, which probes the endpoint and
// sends it fewer clients. The wait ends at the login's timeout, or earlier if the probes eject the endpoint or the client leaves.
func (a *attempt) Read(b []byte) (int, error) {
	for {
		a.conn.SetReadDeadline(time.Now().Add(a.login.nextReadTimeout()))
		n, err := a.conn.Read(b)
		if n > 0 || !dial.IsTimeout(err) {
			return n, err
		}
		a.lease.Suspect()
		hashKey := a.login.Search.Key
		a.lease.LoginOverdue(hashKey, a.login.clientKeyForPool(), time.Since(a.waitingSince))
		switch {
		case a.login.Client.Left():
			return 0, ErrClientLeft
		case !a.login.decideToKeepWaiting():
			return 0, errConnackTimeout
		case a.lease.Ejected():
			return 0, errEjected
		}
	}
}

func (a *attempt) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	if a.login.authenticating { // The dialler's deadline may have passed while the client prepared its AUTH packet.
		a.conn.SetWriteDeadline(time.Now().Add(a.login.Timeout))
	}
	n, err := a.conn.Write(b)
	a.bytesSent += n
	return n, err
}

// sendConnect writes CONNECT, if there is one, after the part of the PROXY header that is still unsent.
func (a *attempt) sendConnect(unsent []byte) error {
	a.connectSent = true
	_, err := a.Write(append(unsent, a.connect...))
	if err != nil && len(a.connect) > 0 { // The endpoint may have closed because of this client's CONNECT.
		return closedEarly(err)
	}
	return err
}

// abandon ends an attempt that failed. If the endpoint has not responded, it resets the connection, so that a hung node does not process
// the CONNECT later. That loses no message, because the client's packets after CONNECT have not been forwarded yet.
func (a *attempt) abandon(err error) {
	if hasAnswered(err) {
		a.conn.Close() // EMQX logs a warning for a reset.
		return
	}
	a.conn.Reset()
}

// commit ends a successful attempt. The returned Endpoint owns the connection and the lease.
func (a *attempt) commit() Endpoint {
	conn, source := a.conn.Commit()
	e := Endpoint{Conn: conn, Lease: a.lease, Source: source, ConnectTime: a.connectTime, Sent: a.bytesSent, Unread: a.unread}
	*a = attempt{}
	return e
}
