package conns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/reason"
)

// ErrCannotReceive is returned by [Connect] if the new process is of a version that cannot adopt connections.
var ErrCannotReceive = errors.New("the new version cannot take over connections")

// errRefused means that the new process cannot have more connections, but works otherwise.
var errRefused = errors.New("the new process cannot open more files")

// SenderOptions configure a [Sender].
type SenderOptions struct {
	Channel *upgrade.Channel
	Kill    func()          // ends the new process and waits for that; called if something fails
	Sent    func(total int) // called after each batch
}

// Sender hands the connections of this process over to the new one. Its methods must not be called concurrently.
type Sender struct {
	options  SenderOptions
	receiver proxy.Receiver
	hooks    []string // the upstreams that take notifications
	noGossip bool
	sent     int

	takesLate  bool
	late       *proxy.Handover // nil unless connections are to be handed over late
	triedLate  time.Time
	settled    chan struct{}
	rejected   chan struct{}
	settleOnce sync.Once
}

// Connect waits until the new process is ready to adopt connections. It does not kill it.
func Connect(o SenderOptions) (*Sender, error) {
	c := o.Channel
	c.SetDeadline(time.Now().Add(answerTimeout))
	m, err := expect(c, hello)
	switch {
	case errors.Is(err, io.EOF):
		return nil, ErrCannotReceive
	case err != nil:
		return nil, fmt.Errorf("the new process did not report which connections it can take over: %w", err)
	case m.Version != protocolVersion:
		return nil, ErrCannotReceive
	}
	return &Sender{
		options: o, receiver: m.Receiver, hooks: m.Hooks, noGossip: m.NoGossip, takesLate: m.TakesLate,
		settled: make(chan struct{}), rejected: make(chan struct{}),
	}, nil
}

// LeavesGossip reports whether the new process is known to be no member of gossip. s may be nil.
func (s *Sender) LeavesGossip() bool { return s != nil && s.noGossip }

// SendAll hands over the connections of the listeners that are ready now, and for the time of settle those that are still being set up.
// gRPC connections come last, and may wait as long again for their open calls. Errors are those of [Sender.Send].
func (s *Sender) SendAll(ctx context.Context, listeners []*proxy.Listener, settle time.Duration) (Final, error) {
	m := proxy.NewHandover(listeners, s.receiver)
	full, err := s.sendSettling(ctx, m, settle)
	if err == nil && !full {
		full, err = s.sendCalls(m, settle)
	}
	if err != nil {
		return Final{}, err
	}
	final := Final{Moved: s.sent, Staying: m.Staying()}
	if s.takesLate && !full {
		s.late = m
	}
	if full {
		final.Staying = map[string]int{"files": 0}
		for _, l := range listeners {
			final.Staying["files"] += l.Stats().Active
		}
	}
	return final, nil
}

// sendSettling repeats [Sender.Send] while connections are being set up, for at most settle. Live moves get longer, because their clients are
// connected, and no new ones begin during an upgrade.
func (s *Sender) sendSettling(ctx context.Context, m *proxy.Handover, settle time.Duration) (full bool, err error) {
	for began, limit := time.Now(), settle; ; {
		if m.Moving() {
			limit = max(limit, min(time.Since(began)+time.Second, maxMoveWait))
		}
		if full, err = s.Send(m); full || err != nil || m.Staying()[proxy.StaysConnecting] == 0 || ctx.Err() != nil || time.Since(began) > limit {
			return full, err
		}
		beat.Sleep(ctx, retryInterval)
	}
}

// Send hands over the connections that m returns. full reports that the new process cannot open more files, so that the others stay.
// After an error the new process is dead: connections that it has adopted are lost, and this process serves the others.
func (s *Sender) Send(m *proxy.Handover) (full bool, err error) { return s.sendBatches(m.Next) }

func (s *Sender) sendBatches(next func(n int) []*proxy.Detached) (full bool, err error) {
	for b := next(batchSize); len(b) > 0; b = next(batchSize) {
		err := s.sendBatch(b)
		if err == errRefused {
			return true, nil
		}
		if err != nil {
			return false, s.failed(err)
		}
		s.sent += len(b)
		s.options.Sent(s.sent)
	}
	return false, nil
}

func (s *Sender) sendBatch(b []*proxy.Detached) error {
	err := s.offer(b)
	if err == nil {
		err = s.options.Channel.Send(message{Kind: adopt}, nil)
	}
	if err != nil {
		if err != errRefused {
			s.options.Kill() // first, so that it cannot serve them too
		}
		resume(b)
		return err
	}
	if _, err := expect(s.options.Channel, adopted); err != nil {
		s.options.Kill()
		for _, c := range b { // it may have received or sent a part of a packet
			c.Close(reason.Shutdown)
		}
		s.sent += len(b) // They are lost like those of the earlier batches.
		return err
	}
	for _, c := range b {
		c.Release()
	}
	return nil
}

func resume(b []*proxy.Detached) {
	for _, c := range b {
		c.Resume()
	}
}

// offer returns when the new process has received the batch.
func (s *Sender) offer(b []*proxy.Detached) error {
	s.options.Channel.SetDeadline(time.Now().Add(answerTimeout))
	if err := s.options.Channel.Send(message{Kind: batch, Count: len(b)}, nil); err != nil {
		return err
	}
	for _, c := range b {
		if err := s.options.Channel.Send(&c.Saved, c.Files); err != nil {
			return err
		}
	}
	m, err := expect(s.options.Channel, received)
	if err == nil && m.Refused {
		err = errRefused
	}
	return err
}

// Complete tells the new process that it has all connections but the late ones. It returns when the new process knows f. After an error the new
// process is dead.
func (s *Sender) Complete(f Final) error { return s.require(message{Kind: complete, Final: f}) }

// require is request for a message without which the upgrade fails. After an error the new process is dead.
func (s *Sender) require(m message) error {
	if _, err := s.request(m); err != nil {
		s.options.Kill()
		return s.failed(err)
	}
	return nil
}

// request sends a message, and waits until the new process has received it.
func (s *Sender) request(m message) (message, error) {
	c := s.options.Channel
	c.SetDeadline(time.Now().Add(answerTimeout))
	if err := c.Send(m, nil); err != nil {
		return message{}, err
	}
	return expect(c, received)
}

// failed explains an error after which the new process is dead.
func (s *Sender) failed(err error) error {
	if errors.Is(err, io.EOF) {
		err = errors.New("the process exited: see the log")
	}
	return fmt.Errorf("the new process failed while connections were moving to it, and the %d connections that had already moved are lost: %w", s.sent, err)
}

// Draining tells the new process how many connections are left here, how many of them are still being set up, and whether all work is
// stalled. An error means that the new process has ended.
func (s *Sender) Draining(n, unserved int, stalled bool) error {
	s.options.Channel.SetDeadline(time.Now().Add(answerTimeout))
	return s.options.Channel.Send(message{Kind: draining, Count: n, Unserved: unserved, Stalled: stalled}, nil)
}

// Close ends the channel.
func (s *Sender) Close() { s.options.Channel.Close() }
