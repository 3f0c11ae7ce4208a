package balancer

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// revisitEvery is the time between two rounds of Revisit. A closed port is probed in each round, which costs its server nothing.
	revisitEvery = time.Second
	// revisitPause is the time after any other failure, which may have taken long or caused a line in the endpoint's log.
	revisitPause = 5 * time.Second
)

// Revisit probes the endpoints whose [Contact] has a ConnectError until the context ends, because no client may ever go there again. It
// skips those that Verify or Check will restore. The first success ends the error and the probes. The results change nothing but the
// Contact, so Revisit also works if MaxFails is 0, and does not share the rounds of Verify, whose timing decides about ejections. When it
// returns, all goroutines that it started have ended. Only one Revisit may run at a time.
func (p *Pool) Revisit(ctx context.Context, prober Prober) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.revisits:
		}
		if !beat.Sleep(ctx, revisitEvery) {
			return
		}
		p.revisitRound(ctx, prober)
	}
}

// requestRevisit makes Revisit look for endpoints that need a probe.
func (p *Pool) requestRevisit() { beat.Wake(p.revisits) }

// revisitRound runs the probes that are due, and requests another round if any endpoint has a ConnectError.
func (p *Pool) revisitRound(ctx context.Context, prober Prober) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxVerifying)
	for _, m := range p.current.Load().members {
		fails, due := m.state.needsRevisit()
		if fails {
			p.requestRevisit()
		}
		if !due || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			err := ProbeWithin(ctx, verifyTimeout, prober, m.Addr)
			switch {
			case ctx.Err() != nil, IsInconclusive(err): // The result says nothing about the endpoint.
			case isAlive(err):
				m.state.noteReached()
			default:
				m.state.noteFailedRevisit(err)
			}
		})
	}
}

// needsRevisit reports whether the endpoint has a ConnectError, and whether a probe is due for that.
func (e *endpointState) needsRevisit() (fails, due bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	fails = e.contact(now).ConnectError != ""
	return fails, fails && e.up() && now >= e.connectFailures.probeAt
}

func (e *endpointState) noteFailedRevisit(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.connectFailures.probeError = Describe(err)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		e.connectFailures.probeAt = e.pool.now() + revisitPause
	}
}
