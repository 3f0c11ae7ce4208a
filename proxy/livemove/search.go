package livemove

import (
	"cmp"
	"errors"
	"io"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/ws"
)

// search finds the new endpoint in a live move, which moves a connected client to another node. It sends the client's CONNECT to other
// endpoints until one accepts it. These logins block, so the search has its own goroutine.
//
// The [driver] is the part of the move that runs in the event loop. It holds back the client's packets while a login is in flight.
//
// search implements [reach.Caller], [reach.Client] and [reach.Takeover].
type search struct {
	*Move
	driver      *driver     // nil until the first CONNECT is about to be sent
	obstacle    string      // Why CONNECT must not be sent, or "".
	cancelReset func() bool // Stops s.ctx from resetting the latest connection. It returns false if the reset has already begun.
}

// notPinged tells Options.Finished that the move has not restarted the endpoint's keepalive timer.
const notPinged time.Duration = 0

// prepareLogin fills in Options.Login with the client's PROXY header, WebSocket request and CONNECT, and excludes the current endpoint.
func (s *search) prepareLogin() (err error) {
	login := &s.options.Login
	opening := s.follower.opening.Value() // The PROXY header and WebSocket request of the client's first login.
	clientAddr := login.From
	opening.Header.Source = clientAddr
	if nameWasRemoved := opening.OwnName; nameWasRemoved { // The stored header omits the name in the client's certificate, to save memory.
		opening.Header.TLS.CommonName = s.options.CommonName
	}
	if opening.WebSocket != (ws.Request{}) {
		login.Upgrade = opening.WebSocket
	}
	login.Caller = s
	login.Client = s
	login.Takeover = s
	currentEndpoint := s.options.From.ID()
	login.Search.Unfit = []balancer.EndpointID{currentEndpoint}
	connect, level := s.follower.session.Connect()
	login.Connect = login.Frame(connect)
	login.Level = level
	login.Header, err = login.Dialer.AppendHeader(nil, &opening)
	return err
}

// run logs in at other endpoints and gives the driver the result. It then waits for the end of the move, because the new node may crash and
// lose the client's will. To publish the will, run then logs in at the old node and closes without DISCONNECT.
func (s *search) run() {
	var next reach.Endpoint
	var response reach.Response
	var err error
	noPanic := s.closeOnPanic(func() { next, response, err = s.options.Login.Run() })
	if !noPanic {
		s.endAfterPanic()
		return
	}
	d := s.driver
	if d == nil { // No CONNECT was sent, and the client is still relayed to its old endpoint.
		s.finish(served.MoveResult{Reason: s.reasonFor(err)}, s.pair, notPinged)
		return
	}
	if err != nil {
		d.post(func() { d.onSearchFailed(s.reasonFor(err)) })
	} else {
		s.passToDriver(&next, &response)
	}
	select {
	case <-d.rescueSignal:
		s.closeOnPanic(func() { s.options.Login.PublishWill(s.options.From, s.options.Resumes) })
	case <-s.ctx.Done():
	}
	d.group.Do(d.onSearchEnded) // Unlike post, this reaches the driver even after a panic.
}

// endAfterPanic releases what the login holds, and ends the move.
func (s *search) endAfterPanic() {
	s.options.Login.Abandon()
	d := s.driver
	if d == nil {
		s.finish(served.MoveResult{Outcome: served.Ended, Reason: served.InternalError}, s.pair, notPinged)
		return
	}
	d.post(d.abandon)
	d.group.Do(d.onSearchEnded)
}

// passToDriver gives the driver the endpoint that has accepted the client. If canceling the move has reset that connection, or
// the driver cannot take it, the login counts as timed out.
func (s *search) passToDriver(next *reach.Endpoint, r *reach.Response) {
	d := s.driver
	next.Unread = r.Bytes
	if intact := s.cancelReset(); intact {
		if err := d.addNewNode(next); err == nil {
			return
		}
	}
	next.Conn.Close()
	next.Release()
	const addr, emptySessionRemains = "", false // Failed ignores them after a timeout.
	s.Failed(takeover.TimedOut, addr, emptySessionRemains)
	d.post(func() { d.onSearchFailed(takeover.TimedOut.String()) })
}

// reasonFor returns why the client was not moved, after a search that has ended with err.
func (s *search) reasonFor(err error) string {
	interrupted := err == reach.ErrCanceled || err == reach.ErrClientLeft || s.ctx.Err() != nil
	switch {
	case interrupted:
		return cmp.Or(s.obstacle, served.Busy) // Busy also covers a connection that is closing.
	case dial.IsLocal(err):
		return served.LocalLimit
	case errors.Is(err, balancer.ErrNoEndpoint):
		return served.NoEndpoint
	}
	return takeover.Unreachable.String()
}

// Open connects to an endpoint and sends all of header. From now on, canceling the move resets this connection instead of the previous one.
func (s *search) Open(d *dial.Dialer, addr string, header []byte) (_ dial.Conn, unsentHeader []byte, _ error) {
	c, err := d.DialFor(s.ctx, s.options.Relay, addr, header)
	if err != nil {
		return dial.Conn{}, nil, err
	}
	if d.Timeout > 0 { // The deadline limits the WebSocket handshake.
		c.SetDeadline(time.Now().Add(d.Timeout))
	}
	if s.cancelReset != nil {
		s.cancelReset()
	}
	s.cancelReset = c.ResetWhen(s.ctx)
	return *c, nil, nil
}

// Canceled reports whether mqedge has asked to close the client's connection.
func (s *search) Canceled() bool { return s.firstCloseRequest().reason != "" }

// Left reports whether the login is no longer needed: the client has closed with nothing left to deliver, or the move has ended.
func (s *search) Left() bool { return s.loginUnneeded.Load() || s.ctx.Err() != nil }

// Authenticate always fails. A client that can move uses no enhanced authentication, so the endpoint must not ask for it.
func (s *search) Authenticate(io.ReadWriter, []byte) error { return mqtt.ErrNotConnack }

// Hold waits until the driver holds back the client's packets, and reports whether CONNECT may be sent. Its first call starts the driver.
func (s *search) Hold() bool {
	if s.driver == nil && !s.Canceled() {
		s.driver, s.obstacle = s.giveSocketsToDriver()
	}
	d := s.driver
	if d == nil {
		return false
	}
	verdict := make(chan string, 1) // An obstacle, or "".
	d.post(func() { d.searchWaiter = verdict })
	select {
	case s.obstacle = <-verdict:
	case <-s.ctx.Done():
	}
	return s.obstacle == "" && !s.Canceled()
}

// Failed tells the driver that the login at addr has failed after CONNECT was sent.
//
// An endpoint that does not find the client's session creates an empty one. The move's result names the first endpoint where an empty
// session remains, or else the last one that found no session.
func (s *search) Failed(why takeover.Reason, addr string, emptySessionRemains bool) {
	d := s.driver
	d.post(func() {
		d.machine.Failed(why)
		if why == takeover.SessionMissing && !d.moveResult.LeftEmpty {
			d.moveResult.Endpoint = addr
			d.moveResult.LeftEmpty = emptySessionRemains
		}
	})
}

// CleanConnect returns the CONNECT that discards the empty session which a failed login has created. It returns nil if the client has
// closed, because this CONNECT would disconnect a client that has since reconnected.
func (s *search) CleanConnect() []byte {
	if s.clientClosed.Load() {
		return nil
	}
	return s.options.Login.Frame(s.follower.session.CleanConnect())
}
