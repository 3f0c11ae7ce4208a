package reach

import (
	"errors"
	"io"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Takeover is a live move: the client has a session on another endpoint, and an endpoint that does not find it has failed.
type Takeover interface {
	// Hold is called before each CONNECT. It waits until the session may be taken over, or else returns false, which ends the search.
	Hold() bool
	// Failed reports a CONNECT that has not taken the session over, as [takeover.Move.Failed] expects it. leftEmpty means that the endpoint keeps
	// an empty session.
	Failed(why takeover.Reason, addr string, leftEmpty bool)
	// CleanConnect returns the CONNECT that discards the client's session, framed like [Login].Connect. It returns nil if the client has gone,
	// because that could hit its next connection.
	CleanConnect() []byte
}

// takeOver is try for a live move. Each CONNECT that may have reached the endpoint and has not taken the session over is reported to the move.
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
	case err == nil, !a.asked:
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
	discarded := l.Level == mqtt.Level5 // Only a DISCONNECT of MQTT 5 can end the session.
	if !discarded {
		discarded = l.discard(a.lease)
	}
	l.Takeover.Failed(takeover.SessionMissing, a.lease.Addr(), !discarded)
	if !l.Takeover.Hold() { // If the session has ended, the endpoint is right.
		return ErrCanceled
	}
	return errNoSession
}

// reportFailedTakeover tells the move why the endpoint has not accepted CONNECT. It returns the error of the attempt, which is ErrCanceled if
// the caller has caused the failure.
func (l *Login) reportFailedTakeover(err error) error {
	why := takeover.TimedOut
	switch {
	case hasAnswered(err):
		why = takeover.Refused
	case err == ErrClientLeft:
		why = takeover.Closing
	case l.Client.Left() && l.Caller.Canceled(): // The caller has reset the connection.
		err = ErrCanceled
	case errors.Is(err, errClosed):
		why = takeover.NewNodeClosed
	case errors.Is(err, mqtt.ErrNotConnack):
		why = takeover.UnexpectedPacket
	}
	l.Takeover.Failed(why, l.current.lease.Addr(), false)
	return err
}

// hold returns nil when CONNECT may be sent.
func (l *Login) hold() error {
	a := &l.current
	start := time.Now()
	ready := l.Takeover.Hold()
	a.held = time.Since(start)
	switch {
	case !ready:
		return ErrCanceled
	case a.conn.PeerClosed(): // A full node does that. Without a CONNECT it is certain that no takeover has begun.
		return errClosed
	}
	return a.conn.SetWriteDeadline(time.Now().Add(l.Timeout))
}

// discard ends the empty session that a login has made, or else the client would later be told that its session is present.
func (l *Login) discard(at balancer.Lease) bool {
	connect := l.Takeover.CleanConnect()
	if connect == nil {
		return false
	}
	visitor, r, accepted := l.visit(at, connect)
	if accepted {
		visitor.logOut(r)
	}
	return accepted
}

// PublishWill logs in at the endpoint of a lease that the caller holds, and closes without DISCONNECT. resumes says whether the client would ask
// for its session again.
func (l *Login) PublishWill(at balancer.Lease, resumes bool) {
	visitor, r, accepted := l.visit(at, l.Connect)
	if !accepted {
		return
	}
	c := &visitor.current.conn
	defer c.Close()
	madeEmptySession := resumes && !r.SessionPresent
	if madeEmptySession { // A DISCONNECT that ends the session would lose the will. A clean login publishes it.
		c.SetDeadline(time.Now().Add(logoutTimeout))
		c.CloseWrite()
		io.Copy(io.Discard, c)
		l.discard(at)
	}
}

// visit logs in at one endpoint without judging it. If the endpoint accepts, the caller has to close the connection of the returned Login.
func (l Login) visit(at balancer.Lease, connect []byte) (_ *Login, r Response, accepted bool) {
	l.Takeover = nil
	l.began = time.Now()
	l.current = attempt{lease: at, login: &l, connect: connect, level: l.Level}
	err := l.connect(l.Dialer, l.address())
	if err != nil {
		return nil, r, false
	}
	responded := false
	defer func() {
		if !responded { // There was a panic, and [Login.Abandon] does not know this copy.
			l.current.conn.Reset()
		}
	}()
	r, err = l.readConnack()
	responded = true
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
