package proxy

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/admit"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// paceStep is the shortest timer that a [pacer]'s goroutine sets. It does not lower the rate, because tokens accumulate meanwhile.
const paceStep = 5 * time.Millisecond

var (
	errRefusedByQueue = errors.New("the queue is full, or the wait was too long")
	errLeftQueue      = errors.New("the client closed the connection while it waited")
)

// pacer limits the rate of new connections, or of full TLS handshakes, by making clients wait. Its [admit.Gate] is a token bucket with a
// queue. While connections are queued, a goroutine wakes each of them when the gate admits or refuses it.
type pacer struct {
	serving *sync.WaitGroup // The listener's wait group, to which the goroutine is added.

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

func (p *pacer) waiting() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gate.Len()
}

// wait blocks until the rate limit admits a connection. from is the client's address. Call it only from the [setup] of stream. It returns
// errRefusedByQueue if the gate refuses the client, and net.ErrClosed if the stream is aborted. It returns errLeftQueue if the client
// closes its side, unless mayHalfClose is set because the protocol allows a half-close after a request.
func (p *pacer) wait(stream *relay.Conn, from netip.Addr, mayHalfClose bool) error {
	p.mu.Lock()
	if p.gate.Pass(time.Now()) {
		p.mu.Unlock()
		return nil
	}
	e := &admit.Entry[*relay.Conn]{Value: stream}
	displaced := p.gate.Enter(e, from, time.Now())
	p.startIfNeeded()
	p.mu.Unlock()
	if displaced != nil {
		displaced.Value.Wake()
	}
	for {
		if done, err := p.outcome(e); done {
			return err
		}
		err := stream.Park()
		if err == nil && !mayHalfClose && stream.PeerClosed() {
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
	return true, errRefusedByQueue
}

func (p *pacer) cancel(e *admit.Entry[*relay.Conn]) {
	p.mu.Lock()
	p.gate.Cancel(e)
	p.mu.Unlock()
	p.notify()
}

// notify makes the goroutine, if it runs, check the gate now.
func (p *pacer) notify() {
	beat.Wake(p.changed)
}

// startIfNeeded starts the goroutine if a connection waits and the goroutine is not running. The caller holds p.mu. The caller must itself
// be counted in p.serving, so that the wait group cannot have reached zero.
func (p *pacer) startIfNeeded() {
	if p.running || p.gate.Len() == 0 {
		return
	}
	p.running = true
	p.serving.Go(p.admitWaiting)
}

// admitWaiting wakes the connections that the gate admits or refuses, until the queue is empty.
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

// queueRefusal returns the refusal for an error of [pacer.wait] or [connectionLimit.await]. why is the reason for errRefusedByQueue.
func queueRefusal(err error, why string) *refusal {
	switch {
	case err == errRefusedByQueue:
		return &refusal{reason: why, status: 503}
	case err == errLeftQueue, errors.Is(err, net.ErrClosed):
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	}
	return &refusal{reason: reason.LocalLimit, status: 500, err: err}
}
