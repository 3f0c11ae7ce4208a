package balancer

import (
	"context"
	"sync"
	"time"
)

const (
	reachInterval = 100 * time.Millisecond // between probes of any endpoints
	reachPause    = time.Second            // between probes of the same endpoint
)

// HasWorked reports whether any endpoint has ever accepted a connection or passed a probe, even if it has left the pool since.
func (p *Pool) HasWorked() bool { return p.anyEndpointWorked.Load() }

// NeverWorked reports whether the pool has endpoints, and all of them have been tried and have only ever failed.
func (p *Pool) NeverWorked() bool {
	members := p.current.Load().members
	for _, m := range members {
		if !m.state.neverWorked() {
			return false
		}
	}
	return len(members) > 0 && !p.HasWorked()
}

// Reach probes the endpoints in turn until one of them works or ctx ends. That lets a new mqedge process become ready before it has any
// client. Reach includes endpoints that are added meanwhile, and starts the next probe even if an earlier one hangs.
//
// timeout limits each probe. A failed probe does not count against the endpoint, but is passed to onFailure, which may be called
// concurrently. When Reach returns, all goroutines that it started have ended.
func (p *Pool) Reach(ctx context.Context, prober Prober, timeout time.Duration, onFailure func(addr string, err error)) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	step := time.NewTicker(reachInterval)
	defer step.Stop()
	for ctx.Err() == nil && !p.HasWorked() {
		if e := p.nextToReach(); e != nil {
			e.reachAt.Store(int64(p.now() + timeout + reachPause))
			probes.Go(func() {
				err := ProbeWithin(ctx, timeout, prober, e.addr)
				e.reachAt.Store(int64(p.now() + reachPause))
				switch {
				case isAlive(err):
					e.noteReached()
					p.anyEndpointWorked.Store(true)
					cancel()
				case ctx.Err() == nil:
					onFailure(e.addr, err)
				}
			})
		}
		select {
		case <-ctx.Done():
		case <-step.C:
		}
	}
}

// nextToReach returns the endpoint whose probe has been due for longest, or nil.
func (p *Pool) nextToReach() *endpointState {
	var next *endpointState
	earliest := int64(p.now()) + 1
	for _, m := range p.current.Load().members {
		if at := m.state.reachAt.Load(); at < earliest {
			next = m.state
			earliest = at
		}
	}
	return next
}

// noteWorked records that the endpoint has accepted a connection or passed a probe.
func (e *endpointState) noteWorked(now time.Duration) {
	e.workedAt.Store(timestamp(now))
	if !e.pool.anyEndpointWorked.Load() { // All connections share this flag, so avoid needless writes.
		e.pool.anyEndpointWorked.Store(true)
	}
}
