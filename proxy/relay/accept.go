package relay

import (
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Acceptor accepts the connections of a listening socket, as far as the relay's budget of memory and files permits. If the relay has event
// loops, it runs as a coroutine, which the first event loop suspends and resumes. Otherwise it uses a net.TCPListener.
type Acceptor struct {
	relay            *Relay
	ln               *net.TCPListener // nil with loops
	loopListener     *Conn            // nil without loops
	inReconnectStorm bool             // Connections arrive faster than they are accepted. Only the event loop uses it.

	mu        sync.Mutex // guards running, finishing, and the closing of the socket
	running   bool
	finishing bool // Finish was called; may be read without mu after Close

	acceptedAfterFinish int
	closed              chan struct{}
	woken               chan struct{} // capacity 1; only without loops
	suspended           atomic.Bool
	clientKind          atomic.Uint32 // a budget.Clients
}

// Acceptor returns an acceptor that takes ownership of ln. Its connections have the TCP_NODELAY option of ln, and the
// options set by [Acceptor.Configure].
func (r *Relay) Acceptor(ln *net.TCPListener) (*Acceptor, error) {
	a := &Acceptor{relay: r, ln: ln, closed: make(chan struct{}), woken: make(chan struct{}, 1)}
	if len(r.loops) == 0 {
		return a, nil
	}
	defer ln.Close() // the loop has its own descriptor, unknown to Go's netpoller
	raw, err := ln.SyscallConn()
	if err != nil {
		return nil, err
	}
	a.loopListener, err = r.listenInLoop(raw)
	a.ln = nil
	return a, err
}

// Configure sets the options of connections that are accepted from now on. On Linux they inherit all of them from the
// listening socket; elsewhere only whether TCP keepalive is on. It does nothing after Close.
func (a *Acceptor) Configure(t TCP) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-a.closed:
		return nil
	default:
	}
	if a.loopListener != nil {
		return t.setOptions(a.loopListener.socket.fd)
	}
	raw, err := a.ln.SyscallConn()
	if err != nil {
		return err
	}
	var optionsErr error
	if err := raw.Control(func(fd uintptr) { optionsErr = t.setOptions(int(fd)) }); err != nil {
		return err
	}
	return optionsErr
}

// File returns a duplicate of the listening socket, for another process. The caller closes it. The error is
// net.ErrClosed after Close.
func (a *Acceptor) File() (*os.File, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	select {
	case <-a.closed:
		return nil, net.ErrClosed
	default:
	}
	if a.loopListener != nil {
		return a.loopListener.socket.file()
	}
	return fileOf(a.ln)
}

// Run runs f, the caller's accept loop, and waits for it. f may block only in Accept and Pause. Call Run only once.
func (a *Acceptor) Run(f func()) {
	a.mu.Lock()
	select {
	case <-a.closed:
		a.mu.Unlock()
		return
	default:
	}
	a.running = true
	a.mu.Unlock()
	if a.loopListener == nil {
		f()
		return
	}
	done := make(chan struct{})
	// Relay.Go counts f as a starting connection for as long as f runs. But f is no connection, so cancel that count until Run returns.
	a.relay.budget.AddStarting(-1)
	defer a.relay.budget.AddStarting(1)
	a.relay.Go(a.loopListener, func() {
		f()
		a.loopListener.Close()
		close(done)
	})
	<-done
}

// Close makes Accept and Pause return. It is called once. Connections in the kernel's queue are reset when Run
// returns.
func (a *Acceptor) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.closed)
	switch {
	case a.loopListener == nil:
		a.ln.Close()
	case a.running:
		a.loopListener.Abort()
	default:
		a.loopListener.Close()
	}
}

// Finish is like Close, but Accept first returns the connections in the kernel's queue, as far as the budget permits. Without event loops
// it is the same as Close.
func (a *Acceptor) Finish() {
	a.mu.Lock()
	a.finishing = true
	a.mu.Unlock()
	a.Close()
}

// Suspend leaves connections in the kernel's queue, for this process or another one, until [Acceptor.Continue]. Accept may
// still return a connection that it is just accepting.
func (a *Acceptor) Suspend() {
	a.suspended.Store(true)
	if a.ln != nil {
		a.ln.SetDeadline(time.Unix(1, 0))
	}
}

// Continue ends Suspend.
func (a *Acceptor) Continue() {
	if a.ln != nil {
		a.ln.SetDeadline(time.Time{})
	}
	a.suspended.Store(false)
	a.wake()
}

// Accept waits for the next connection, which must be given to [Relay.Go]. The error is net.ErrClosed after Close, or
// comes from accept(2).
func (a *Acceptor) Accept() (*Conn, error) {
	if a.loopListener != nil {
		return a.acceptInLoop()
	}
	tcp, err := a.ln.AcceptTCP()
	for errors.Is(err, os.ErrDeadlineExceeded) { // Suspend has set the deadline.
		for a.suspended.Load() && a.waitForWake() == nil {
		}
		tcp, err = a.ln.AcceptTCP()
	}
	if err != nil {
		return nil, err
	}
	admission, err := a.awaitAdmission() // Meanwhile, tcp is open but not yet charged.
	if err != nil {
		tcp.Close()
		return nil, err
	}
	c, err := NewConn(tcp, nil)
	if err == nil {
		a.chargeAccepted(admission)
		c.admission = admission
	}
	return c, err
}

// Pause replaces time.Sleep in the accept loop. It returns false if Close ended the sleep.
func (a *Acceptor) Pause(d time.Duration) bool {
	if a.loopListener != nil {
		return a.loopListener.socket.pause(d)
	}
	select {
	case <-a.closed:
		return false
	case <-time.After(d):
		return true
	}
}

// waitForWake returns net.ErrClosed after Close, and may also return nil spuriously.
func (a *Acceptor) waitForWake() error {
	if a.loopListener != nil {
		return a.loopListener.socket.waitForWake()
	}
	select {
	case <-a.closed:
		return net.ErrClosed
	case <-a.woken:
		return nil
	}
}

func (a *Acceptor) wake() {
	if a.loopListener != nil {
		a.loopListener.Wake()
		return
	}
	beat.Wake(a.woken)
}
