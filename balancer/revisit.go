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
	// revisitPause is the wait after a probe has failed for another reason than a closed port. Such a probe may be slow, or cause a line in
	// the endpoint's log.
	revisitPause = 5 * time.Second
)

// Revisit probes unreachable endpoints to update the status that operators see, until the context ends.
//
// After failed connections, an endpoint's [Contact] shows a ConnectError until a connection succeeds. If the endpoint gets no more clients,
// that error would stay forever. So Revisit probes such endpoints until a probe succeeds. It skips endpoints that are ejected or fail their
// check, since [Pool.Verify] or [Pool.Check] probes those.
//
// Revisit never ejects or restores an endpoint, and also works if MaxFails is 0. It is separate from Verify, whose timing affects
// ejections. When it returns, all goroutines that it started have ended. Only one Revisit may run at a time.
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

// wakeRevisit makes Revisit look for endpoints that need a probe.
func (p *Pool) wakeRevisit() { beat.Wake(p.revisits) }

// revisitRound runs the probes that are due, and requests another round if any endpoint has a ConnectError.
func (p *Pool) revisitRound(ctx context.Context, prober Prober) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxVerifying)
	for _, m := range p.current.Load().members {
		unreachable, due := m.state.needsRevisit()
		if unreachable {
			p.wakeRevisit()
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
func (e *endpointState) needsRevisit() (unreachable, due bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.pool.now()
	unreachable = e.contact(now).ConnectError != ""
	return unreachable, unreachable && e.up() && now >= e.connectFailures.probeAt
}

func (e *endpointState) noteFailedRevisit(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.connectFailures.probeError = Describe(err)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		e.connectFailures.probeAt = e.pool.now() + revisitPause
	}
}
