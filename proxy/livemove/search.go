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
)

// search is the part of a move that blocks: its logins. It implements [reach.Caller], [reach.Client] and [reach.Takeover]. The driver does not
// release the client before the search has told it that no login is outstanding.
type search struct {
	*Move
	driver   *driver     // nil before the first Hold
	obstacle string      // Why Hold has ended the search.
	keep     func() bool // Keeps the end of the context from resetting the latest connection.
}

func (s *search) run() {
	var next reach.Endpoint
	var response reach.Response
	var err error
	if !s.guarded(func() { next, response, err = s.options.Login.Run() }) {
		s.endAfterPanic()
		return
	}
	d := s.driver
	if d == nil {
		s.finish(served.MoveResult{Reason: s.reasonFor(err)}, s.pair, 0)
		return
	}
	if err != nil {
		d.do(func() { d.giveUp(s.reasonFor(err)) })
	} else {
		s.handOver(&next, &response)
	}
	select {
	case <-d.rescue:
		s.guarded(func() { s.options.Login.PublishWill(s.options.From, s.options.Resumes) })
	case <-s.ctx.Done():
	}
	d.group.Do(d.stop)
}

// endAfterPanic releases what the login holds, and ends the move.
func (s *search) endAfterPanic() {
	s.options.Login.Abandon()
	d := s.driver
	if d == nil {
		s.finish(served.MoveResult{Outcome: served.Ended, Reason: served.InternalError}, s.pair, 0)
		return
	}
	d.do(d.abandon)
	d.group.Do(d.stop)
}

// handOver gives the driver the endpoint that has accepted the client.
func (s *search) handOver(next *reach.Endpoint, r *reach.Response) {
	d := s.driver
	next.Unread = r.Bytes
	if s.keep() && d.add(next) == nil {
		return
	}
	next.Conn.Close()
	next.Release()
	s.Failed(takeover.TimedOut, "", false)
	d.do(func() { d.giveUp(takeover.TimedOut.String()) })
}

// reasonFor returns why the client stays after a search that has ended with err.
func (s *search) reasonFor(err error) string {
	switch {
	case err == reach.ErrCanceled, err == reach.ErrClientLeft, s.ctx.Err() != nil:
		return cmp.Or(s.obstacle, served.Busy)
	case dial.IsLocal(err):
		return served.LocalLimit
	case errors.Is(err, balancer.ErrNoEndpoint):
		return served.NoEndpoint
	}
	return takeover.Unreachable.String()
}

func (s *search) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	c, err := d.DialFor(s.ctx, s.options.Relay, addr, header)
	if err != nil {
		return dial.Conn{}, nil, err
	}
	if d.Timeout > 0 { // for the request for a WebSocket
		c.SetDeadline(time.Now().Add(d.Timeout))
	}
	if s.keep != nil {
		s.keep()
	}
	s.keep = c.ResetWhen(s.ctx)
	return *c, nil, nil
}

func (s *search) Canceled() bool { return s.closed().why != "" }

func (s *search) Left() bool { return s.deserted.Load() || s.ctx.Err() != nil }

// Authenticate fails, because the client's CONNECT has no authentication method.
func (s *search) Authenticate(io.ReadWriter, []byte) error { return mqtt.ErrNotConnack }

func (s *search) Hold() bool {
	if s.driver == nil && !s.Canceled() {
		s.driver, s.obstacle = s.split()
	}
	d := s.driver
	if d == nil {
		return false
	}
	ready := make(chan string, 1)
	d.do(func() { d.ready = ready })
	select {
	case s.obstacle = <-ready:
	case <-s.ctx.Done():
	}
	return s.obstacle == "" && !s.Canceled()
}

func (s *search) Failed(why takeover.Reason, addr string, leftEmpty bool) {
	d := s.driver
	d.do(func() {
		d.loginFailed = true
		if d.machine.Failed(why); why == takeover.SessionMissing && !d.result.LeftEmpty {
			d.result.Endpoint, d.result.LeftEmpty = addr, leftEmpty
		}
	})
}

func (s *search) CleanConnect() []byte {
	if s.clientGone.Load() {
		return nil
	}
	return s.options.Login.Frame(s.follower.session.CleanConnect())
}
