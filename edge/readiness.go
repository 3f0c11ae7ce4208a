package edge

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/balancer/probe"
	"github.com/mqedge/mqedge/edge/component"
)

const (
	// firstAnswer is how long the first request for /readyz waits for an endpoint. A probe of Kubernetes times out after a second.
	firstAnswer = 500 * time.Millisecond
	// minReachTimeout is the time that mqedge's own connection has even if connect_timeout is shorter, because it also has to stay open.
	minReachTimeout = 2 * time.Second
)

// readiness finds out whether an endpoint works, and remembers that the edge has been ready.
//
// An edge that is not ready gets no clients, so it has to try the endpoints itself. It begins with that when the readiness is first asked for.
// Where nobody asks, endpoints get no connections besides those of clients and checks.
type readiness struct {
	proven atomic.Bool // the edge has been ready with an upstream that worked

	asked, found  chan struct{} // closed when the readiness is first asked for, and when an upstream is first known to work
	ask, announce func()        // close them
	waitUntil     time.Time     // for found; set before asked is closed

	failures sync.Map // the latest one of each upstream, as a string by its name
}

// newReadiness returns the readiness of a new process. After an upgrade it begins as proven, because older versions do not pass on this state.
func newReadiness(upgraded bool) *readiness {
	r := &readiness{asked: make(chan struct{}), found: make(chan struct{})}
	r.proven.Store(upgraded)
	r.announce = sync.OnceFunc(func() { close(r.found) })
	r.ask = sync.OnceFunc(func() {
		r.waitUntil = time.Now().Add(firstAnswer)
		close(r.asked)
	})
	return r
}

// await starts the attempts, and gives the first ones a moment to succeed.
func (r *readiness) await(ctx context.Context) {
	r.ask()
	ctx, cancel := context.WithDeadline(ctx, r.waitUntil)
	defer cancel()
	select {
	case <-r.found:
	case <-ctx.Done():
	}
}

func (r *readiness) isAsked() bool {
	select {
	case <-r.asked:
		return true
	default:
		return false
	}
}

func (r *readiness) failureOf(upstream string) string {
	stored, _ := r.failures.Load(upstream)
	text, _ := stored.(string)
	return text
}

// useReadiness adds the attempts to reach the endpoints of g.
func (e *Edge) useReadiness(plan *component.Plan, g *generation) error {
	r := e.readiness
	_, err := component.Use(plan, component.Spec[*readiness]{
		Name: "readiness.attempts", Settings: e.reads,
		Stateless: "the readiness passes on their result",
		Open:      func(*readiness) (*readiness, error) { return r, nil },
		Configure: func(r *readiness) {
			for _, l := range g.config.Listeners {
				if l.WebSocket.HealthPath != "" { // a listener cannot wait for the first attempt
					r.ask()
				}
			}
		},
		Run: func(ctx context.Context, r *readiness) { r.run(ctx, g) },
	})
	return err
}

// run waits until the readiness is asked for, and then tries the endpoints of all upstreams until one of them works.
func (r *readiness) run(ctx context.Context, g *generation) {
	select {
	case <-ctx.Done():
		return
	case <-r.asked:
	}
	defer r.announce()
	r.failures.Clear()
	for _, one := range r.reaches(g) {
		if one.worked || one.hooks || r.proven.Load() {
			return
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var attempts sync.WaitGroup
	for _, name := range g.used() {
		up, c := g.upstreams[name], g.config.Upstreams[name]
		prober, timeout := balancer.Prober(probe.TCP{Dialer: up.dialer}), max(c.ConnectTimeout, minReachTimeout)
		if up.check != nil { // its own first probe may be a whole interval away
			prober, timeout = up.check, c.Health.Active.Timeout
		}
		attempts.Go(func() {
			defer cancel()
			up.pool.Reach(ctx, prober, timeout, func(addr string, err error) { r.failures.Store(name, addr+": "+balancer.Describe(err)) })
		})
	}
	attempts.Wait()
}
