package reach

import (
	"errors"
	"io"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Takeover connects a [Login] to a live move. In a live move, the client stays connected to mqedge, while mqedge sends its CONNECT to
// another node to take the session over. The attempt fails if that node does not find the session. Package livemove implements Takeover.
type Takeover interface {
	// Hold waits until the client's packets are held back, so that a CONNECT may take the session over.
	// It returns false if the move is over, and no further endpoint is then tried.
	Hold() bool
	// Failed reports a CONNECT that has not taken the session over; see [takeover.Move.Failed]. leftEmpty means that the CONNECT has
	// created an empty session on the endpoint, which could not be discarded.
	Failed(why takeover.Reason, addr string, leftEmpty bool)
	// CleanConnect returns the CONNECT that discards the client's session, in WebSocket frames if needed. It returns nil if the client has
	// gone, because that CONNECT could then close the client's next connection.
	CleanConnect() []byte
}

// takeOver makes one attempt of a live move. It calls [Takeover].Failed if CONNECT may have reached the endpoint, but has not taken the
// session over.
func (l *Login) takeOver() (Response, error) {
	a := &l.current
	if a.lease.LastResort() { // An ejected or impaired endpoint is not worth trying, because this client has a working one.
		return Response{}, errEjected
	}
	r, err := l.logIn(l.Connect, l.Level)
	if err == nil && !r.Complete { // A CONNACK that is too large to parse does not show whether the session was found.
		err = mqtt.ErrNotConnack
		a.abandon(err)
	}
	switch {
	case err == nil, !a.connectSent:
		return r, err
	case err == errNoSession:
		return r, l.undoEmptyLogin(r)
	}
	return r, l.reportFailedTakeover(err)
}

// undoEmptyLogin logs out of an endpoint that has accepted the client without finding its session, discards the empty session, and reports
// the failure. It returns the error of the attempt.
func (l *Login) undoEmptyLogin(r Response) error {
	a := &l.current
	l.logOut(r)
	discarded := l.Level == mqtt.Level5 // With MQTT 5, logOut has ended the session.
	if !discarded {
		discarded = l.discard(a.lease)
	}
	l.Takeover.Failed(takeover.SessionMissing, a.lease.Addr(), !discarded)
	// If the move has ended meanwhile, the session may have ended on the old node too. The endpoint is then not to blame.
	if moveIsOver := !l.Takeover.Hold(); moveIsOver {
		return ErrCanceled
	}
	return errNoSession
}

// reportFailedTakeover tells the move why the endpoint has not accepted CONNECT. It returns the error of the attempt, which is ErrCanceled
// if canceling the move has caused the failure.
func (l *Login) reportFailedTakeover(err error) error {
	reason := takeover.TimedOut // This also covers a canceled move.
	switch {
	case hasAnswered(err):
		reason = takeover.Refused
	case err == ErrClientLeft:
		reason = takeover.Closing
	case l.Client.Left() && l.Caller.Canceled(): // Left is also true once the move has ended, which resets this connection.
		err = ErrCanceled
	case errors.Is(err, errClosed):
		reason = takeover.NewNodeClosed
	case errors.Is(err, mqtt.ErrNotConnack):
		reason = takeover.UnexpectedPacket
	}
	const leftEmpty = false
	l.Takeover.Failed(reason, l.current.lease.Addr(), leftEmpty)
	return err
}

// awaitClientHeld waits in [Takeover].Hold, and returns nil when CONNECT may be sent.
func (l *Login) awaitClientHeld() error {
	a := &l.current
	start := time.Now()
	ready := l.Takeover.Hold()
	a.holdTime = time.Since(start)
	switch {
	case !ready:
		return ErrCanceled
	case a.conn.PeerClosed(): // A full node closes at once. Failing before CONNECT makes it certain that no takeover has begun.
		return errClosed
	}
	return a.conn.SetWriteDeadline(time.Now().Add(l.Timeout))
}

// discard ends the empty session that a login has created, by logging in with Clean Start and out again. It reports whether that worked.
// If the session stayed, the client would later be told that its session is present.
func (l *Login) discard(lease balancer.Lease) bool {
	connect := l.Takeover.CleanConnect()
	if connect == nil {
		return false
	}
	extra, r, accepted := l.extraLogin(lease, connect)
	if accepted {
		extra.logOut(r)
	}
	return accepted
}

// PublishWill makes the broker publish the will of a client that was lost during a live move. It logs in at the endpoint of a lease that
// the caller holds, and closes without DISCONNECT. resumes is true if the client has a persistent session and does not set Clean Start.
func (l *Login) PublishWill(lease balancer.Lease, resumes bool) {
	extra, r, accepted := l.extraLogin(lease, l.Connect)
	if !accepted {
		return
	}
	c := &extra.current.conn
	defer c.Close()
	madeEmptySession := resumes && !r.SessionPresent
	if madeEmptySession {
		// Close without DISCONNECT, which would discard the will, and wait for the broker to close too.
		c.SetDeadline(time.Now().Add(logoutTimeout))
		c.CloseWrite()
		io.Copy(io.Discard, c)
		l.discard(lease) // A Will Delay Interval holds the will back, unless the session ends.
	}
}

// extraLogin logs in at one endpoint with a copy of l, and does not report to the pool whether that worked. If the endpoint accepts, the
// caller has to close the connection of the returned copy.
func (l Login) extraLogin(lease balancer.Lease, connect []byte) (_ *Login, r Response, accepted bool) {
	l.Takeover = nil
	l.searchBegan = time.Now()
	l.current = attempt{lease: lease, login: &l, connect: connect, level: l.Level}
	err := l.connect(l.Dialer, l.address())
	if err != nil {
		return nil, r, false
	}
	readReturned := false
	defer func() {
		if !readReturned { // There was a panic, and [Login.Abandon] does not know this copy.
			l.current.conn.Reset()
		}
	}()
	r, err = l.readConnack()
	readReturned = true
	if err != nil {
		l.current.abandon(err)
		return &l, r, false
	}
	if r.ReasonCode != 0 {
		l.current.conn.Close()
		return &l, r, false
	}
	return &l, r, true
}
