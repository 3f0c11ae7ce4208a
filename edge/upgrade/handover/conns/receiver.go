package conns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
)

// ReceiverOptions configure a [Receiver]. The functions are called by Run.
type ReceiverOptions struct {
	Channel  *upgrade.Channel
	Receiver func() proxy.Receiver                      // what this process can adopt
	Hooks    func() []string                            // the upstreams that take notifications; may be nil
	Adopt    func(m proxy.SavedConn, files []int) error // serves a connection from now on; it owns the descriptors
	Complete func(Final)                                // only late connections follow
	Draining func(n, unserved int)                      // the old process still has that many; some are still being set up
	Logger   *slog.Logger

	// NoGossip says that this process does not take the place of the old one in gossip. It may be nil.
	NoGossip func() bool

	// Unkillable says that this process may still run when the old one has given it up. The end of the channel then does not show that the
	// old process has ended, so a batch is only served when that has said so.
	Unkillable bool

	// These take the place of Receiver and Adopt after Complete. If they are nil, the old process keeps its late connections.
	TakesLate   func() bool // false once this process stops
	AcceptsLate func(*proxy.SavedConn) bool
	AdoptLate   func(m proxy.SavedConn, files []int) error

	// These are only called if Receiver or Hooks offer something for gRPC.
	Prepare       func(context.Context, Preparation)                           // returns when gRPC connections may come, at the latest when the context ends
	Notifications func(upstream string, batch exhook.PassedNotifications) bool // false: the old process keeps the batch
}

// Receiver adopts the connections of the old process.
type Receiver struct {
	options  ReceiverOptions
	ended    chan struct{}
	complete bool         // The batches that follow are late.
	stalls   atomic.Int32 // how many reports in a row have said that the old process is stalled
}

// NewReceiver returns a receiver that has not begun.
func NewReceiver(o ReceiverOptions) *Receiver {
	return &Receiver{options: o, ended: make(chan struct{})}
}

// Ended is closed when Run has returned.
func (r *Receiver) Ended() <-chan struct{} { return r.ended }

// Stalled reports whether the old process only has work that a quick stop gives up. One report is not enough, because work can seem stalled
// at the moment when it resumes.
func (r *Receiver) Stalled() bool { return r.stalls.Load() > 1 }

func (r *Receiver) countStall(stalled bool) {
	if stalled {
		r.stalls.Add(1)
	} else {
		r.stalls.Store(0)
	}
}

// Run adopts connections until the old process or ctx ends.
func (r *Receiver) Run(ctx context.Context) {
	defer close(r.ended)
	c := r.options.Channel
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	held, err := r.receive(ctx)
	if ctx.Err() != nil {
		discard(held) // the old process serves them again
		return
	}
	if closedByPeer(err) && !r.options.Unkillable {
		r.adopt(held)
	} else {
		discard(held) // The old process may resume them, and two processes with the same TLS keys would repeat nonces.
	}
	if !errors.Is(err, io.EOF) {
		r.options.Logger.Error("cannot take over any more connections from the previous process", "error", err)
	}
	r.options.Draining(0, 0)
}

// closedByPeer reports whether err proves that the other process has closed or reset the channel. io.ErrUnexpectedEOF does not, because
// encoding/gob also returns it for a malformed message.
func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET)
}

// arrival is a connection that was received and is not served yet.
type arrival struct {
	proxy.SavedConn
	files []int
}

// wantedFiles returns how many descriptors the connection has. One for gRPC has no endpoint.
func (a *arrival) wantedFiles() int {
	if a.Calls != nil {
		return 1
	}
	return 2
}

// receive handles messages until an error. It returns the connections that it has received and not adopted.
func (r *Receiver) receive(ctx context.Context) (held []arrival, err error) {
	c := r.options.Channel
	greeting := message{Kind: hello, Version: protocolVersion, Receiver: r.options.Receiver(), TakesLate: r.options.AdoptLate != nil}
	greeting.NoGossip = r.options.NoGossip != nil && r.options.NoGossip()
	if r.options.Hooks != nil {
		greeting.Hooks = r.options.Hooks()
	}
	err = c.Send(greeting, nil)
	for err == nil {
		var m message
		if err = c.ReceiveValue(&m); err != nil {
			break
		}
		switch m.Kind {
		case prepare:
			within, cancel := context.WithTimeout(ctx, prepareWithin)
			r.options.Prepare(within, m.Preparation)
			cancel()
			err = c.Send(message{Kind: received}, nil)
		case notifications:
			err = c.Send(message{Kind: received, Refused: !r.options.Notifications(m.Upstream, m.Notifications)}, nil)
		case batch:
			discard(held) // The old process keeps a batch that it has not told this one to adopt.
			var refused bool
			if held, refused, err = r.receiveBatch(m.Count); err == nil {
				err = c.Send(message{Kind: received, Refused: refused}, nil)
			}
		case adopt:
			r.adopt(held)
			held = nil
			err = c.Send(message{Kind: adopted}, nil)
		case complete:
			r.options.Complete(m.Final)
			r.complete = true
			err = c.Send(message{Kind: received}, nil)
		case draining:
			r.options.Draining(m.Count, m.Unserved)
			r.countStall(m.Stalled)
		}
	}
	return held, err
}

// receiveBatch receives n connections. It refuses them all if this process cannot open more files, or has no place for a late one.
func (r *Receiver) receiveBatch(n int) (held []arrival, refused bool, err error) {
	refused = r.complete && !r.options.TakesLate()
	for range n {
		var a arrival
		a.files, err = r.options.Channel.Receive(&a.SavedConn)
		switch {
		case errors.Is(err, upgrade.ErrFilesLost):
			refused = true
			continue
		case err == nil && len(a.files) != a.wantedFiles():
			err = fmt.Errorf("a connection arrived with %d file descriptors instead of %d", len(a.files), a.wantedFiles())
		case err == nil && r.complete && !r.options.AcceptsLate(&a.SavedConn):
			refused = true
		}
		held = append(held, a)
		if err != nil {
			discard(held)
			return nil, false, err
		}
	}
	if refused {
		discard(held)
		held = nil
	}
	return held, refused, nil
}

// adopt serves the connections.
func (r *Receiver) adopt(held []arrival) {
	adopt := r.options.Adopt
	if r.complete {
		adopt = r.options.AdoptLate
	}
	for _, a := range held {
		if err := adopt(a.SavedConn, a.files); err != nil {
			r.options.Logger.Error("cannot take over a connection from the previous process; the connection is lost", "error", err)
		}
	}
}

// discard closes the descriptors of this process. The old one has others for the same sockets.
func discard(held []arrival) {
	for _, a := range held {
		for _, fd := range a.files {
			unix.Close(fd)
		}
	}
}
