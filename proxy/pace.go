package proxy

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/admit"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// paceStep is the minimum interval of checks for whose turn it is. A gate loses no tokens by it.
const paceStep = 5 * time.Millisecond

var (
	errTooMany   = errors.New("the queue is full, or the wait was too long")
	errLeftQueue = errors.New("the client closed the connection while it waited")
)

// pacer makes connections wait for their turn at a gate. While any wait, a goroutine wakes them when it comes.
type pacer struct {
	serving *sync.WaitGroup // of the listener; it includes the goroutine

	mu      sync.Mutex
	gate    admit.Gate[*relay.Conn]
	running bool
	changed chan struct{} // wakes the goroutine; capacity 1
}

func newPacer(serving *sync.WaitGroup, l admit.Limit) *pacer {
	p := &pacer{serving: serving, changed: make(chan struct{}, 1)}
	p.gate.Configure(l, time.Now())
	return p
}

// configure applies l, also to connections that wait.
func (p *pacer) configure(l admit.Limit) {
	p.mu.Lock()
	p.gate.Configure(l, time.Now())
	p.mu.Unlock()
	p.notify()
}

// waiting returns how many connections wait.
func (p *pacer) waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gate.Len()
}

// pass returns nil when stream, of a client at from, may go on. It may only be called in the setup of stream. It
// returns errTooMany if the gate refuses the client, and net.ErrClosed if the stream is aborted. It gives up when the
// client has closed the connection, unless halfClose says that a client may do so after its request.
func (p *pacer) pass(stream *relay.Conn, from netip.Addr, halfClose bool) error {
	p.mu.Lock()
	if p.gate.Pass(time.Now()) {
		p.mu.Unlock()
		return nil
	}
	e := &admit.Entry[*relay.Conn]{Value: stream}
	displaced := p.gate.Enter(e, from, time.Now())
	p.run()
	p.mu.Unlock()
	if displaced != nil {
		displaced.Value.Wake()
	}
	for {
		if done, err := p.outcome(e); done {
			return err
		}
		err := stream.Park()
		if err == nil && !halfClose && stream.PeerClosed() {
			err = errLeftQueue
		}
		if err != nil {
			p.cancel(e)
			return err
		}
	}
}

func (p *pacer) outcome(e *admit.Entry[*relay.Conn]) (done bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e.Outcome() {
	case admit.Waiting:
		return false, nil
	case admit.Admitted:
		return true, nil
	}
	return true, errTooMany
}

func (p *pacer) cancel(e *admit.Entry[*relay.Conn]) {
	p.mu.Lock()
	p.gate.Cancel(e)
	p.mu.Unlock()
	p.notify()
}

// notify makes the goroutine, if it runs, check the gate now.
func (p *pacer) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// run starts the goroutine if any connection waits and it does not run yet. The caller holds the lock, and counts in
// serving.
func (p *pacer) run() {
	if p.running || p.gate.Len() == 0 {
		return
	}
	p.running = true
	p.serving.Go(p.admitWaiting)
}

// admitWaiting wakes connections when their turn has come or they are refused, until none waits.
func (p *pacer) admitWaiting() {
	t := time.NewTimer(0)
	defer t.Stop()
	var settled []*admit.Entry[*relay.Conn]
	for {
		p.mu.Lock()
		now := time.Now()
		settled = p.gate.Admit(now, settled[:0])
		next, more := p.gate.Next()
		p.running = more
		p.mu.Unlock()
		for _, e := range settled {
			e.Value.Wake()
		}
		if !more {
			return
		}
		clear(settled)
		t.Reset(max(next.Sub(now), paceStep))
		select {
		case <-t.C:
		case <-p.changed:
		}
	}
}

// waitTurn waits until connect_rate admits the connection.
func (c *conn) waitTurn() error {
	s, stream := c.setup.settings, c.setup.stream
	if s.ConnectRate.PerSecond == 0 || !s.Limits(c.from().Addr()) {
		return nil
	}
	if err := c.listener.connectPacer.pass(stream, c.from().Addr(), c.mayHalfClose()); err != nil {
		r := notPassed(err, reason.ConnectRate)
		r.limit = err == errTooMany && s.TLS == nil // the limit protects against handshakes, so do not make one only to say so
		return r
	}
	c.renewSettings()
	return nil
}

// renewSettings applies the settings of a reload while the connection waited, unless the kind of listener has changed.
func (c *conn) renewSettings() {
	s, now := c.setup.settings, c.listener.settings.Load()
	if !c.setup.refusing && now.Protocol == s.Protocol && (now.TLS == nil) == (s.TLS == nil) {
		c.setup.settings = now
	}
}

// mayHalfClose reports whether the client may have closed its side after its request, before anything was read.
func (c *conn) mayHalfClose() bool { return c.protocol().opaque && c.setup.settings.TLS == nil }

// notPassed returns the refusal for an error of pass.
func notPassed(err error, why string) *refusal {
	switch {
	case err == errTooMany:
		return &refusal{reason: why, status: 503}
	case err == errLeftQueue, errors.Is(err, net.ErrClosed):
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	}
	return &refusal{reason: reason.LocalLimit, status: 500, err: err}
}

// handshakeGate makes a full handshake wait for its turn.
type handshakeGate struct {
	conn    *conn
	stream  *relay.Conn
	expires time.Time     // deadline of the handshake, without waited
	waited  time.Duration // time spent waiting, which extends the deadline
	refused *refusal      // if set, replaces the error of the handshake
}

// pass is called by [relay.Relay.Handshake] before a full handshake. On error it has closed the stream, because no
// TLS alert tells a client to try again later.
func (t *handshakeGate) pass() error {
	began := time.Now()
	err := errTooMany
	if !t.conn.setup.refusing { // it would take the turn of a client that can be served
		t.conn.clientCame()
		err = t.conn.listener.handshakePacer.pass(t.stream, t.conn.from().Addr(), false)
		t.conn.awaitClient()
	}
	t.waited = time.Since(began)
	if err != nil {
		t.refused = notPassed(err, reason.HandshakeRate)
		t.stream.Close()
		return err
	}
	t.stream.SetDeadline(t.expires.Add(t.waited))
	return nil
}
