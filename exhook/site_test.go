package exhook_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// work is what a handler does. It returns how long that takes, and its error.
type work func(server int, call received) (time.Duration, error)

func taking(shortest, longest time.Duration) work {
	return func(int, received) (time.Duration, error) { return shortest + rand.N(longest-shortest+1), nil }
}

const (
	ms        = time.Millisecond
	unlimited = 1 << 20 // workers
)

// sitePlan describes hook servers with a pool of workers each, and the sidecars that share them.
type sitePlan struct {
	servers, workers int
	sidecars         int // The default is 1.
	maxConnections   int
	work             work
	hooks            exhook.Hooks
	options          []grpc.ServerOption
	dialsOnce        bool // Each sidecar's first dial succeeds, and no other.
}

// site runs a sitePlan on the simulated clock.
type site struct {
	t        *testing.T
	servers  []*provider
	sidecars []*rig
	devices  atomic.Int64
	finished atomic.Int64 // The calls that a worker has finished without an error.
	working  sync.WaitGroup

	ejection atomic.Pointer[balancer.Change] // The first one.
}

var (
	authenticateOnly = []hook.Hook{hook.ClientAuthenticate}
	wholeLogin       = []hook.Hook{hook.ClientConnect, hook.ClientAuthenticate, hook.SessionCreated, hook.ClientConnected, hook.ClientConnack}
)

func simulateSite(t *testing.T, plan sitePlan, test func(t *testing.T, s *site)) {
	simulate(t, func(t *testing.T, in *pipes) {
		s := &site{t: t}
		t.Cleanup(s.working.Wait)
		var endpoints []balancer.Endpoint
		for i := range plan.servers {
			p := in.provider(t, "client.connect", "client.authenticate", "session.created", "client.connected", "client.connack",
				"client.authorize", "client.disconnected", "message.publish", "message.delivered")
			p.options = plan.options
			p.kill()
			p.start()
			p.answers(s.workerPool(i, plan))
			s.servers = append(s.servers, p)
			endpoints = append(endpoints, balancer.Endpoint{Addr: p.addr, MaxConnections: plan.maxConnections})
		}
		for range max(plan.sidecars, 1) {
			pool := balancer.Options{MaxFails: 3, FailTimeout: 10 * time.Second, OnChange: s.healthChanged}
			settings := exhook.Settings{Retries: 1, Hooks: &plan.hooks}
			if plan.dialsOnce {
				settings.Dial = in.dialOnce()
			}
			r := aRig(t, setup{pool: pool, settings: settings}, s.servers...)
			r.pool.Update(endpoints)
			r.mustLoad(node1)
			r.loaded(s.servers...)
			s.sidecars = append(s.sidecars, r)
		}
		test(t, s)
	})
}

func (s *site) healthChanged(c balancer.Change) {
	if !c.Up {
		s.ejection.CompareAndSwap(nil, &c)
	}
}

// workerPool behaves like grpcio: calls wait in one line, a call that is canceled there costs nothing, and one that has begun runs to its end.
func (s *site) workerPool(server int, plan sitePlan) func(context.Context, received, []byte) ([]byte, error) {
	workers := make(chan struct{}, plan.workers)
	return func(ctx context.Context, call received, _ []byte) ([]byte, error) {
		select {
		case workers <- struct{}{}:
			defer func() { <-workers }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if call.hook == hook.ProviderLoaded {
			return nil, nil
		}
		s.working.Add(1)
		defer s.working.Done()
		took, err := plan.work(server, call)
		time.Sleep(took)
		if err == nil {
			s.finished.Add(1)
		}
		return nil, err
	}
}

// tally is the result of the devices that an offer has counted.
type tally struct {
	offered, served int
	took            time.Duration // The sum for those that were served.
}

func (t tally) average() time.Duration { return t.took / time.Duration(max(t.served, 1)) }

// offer describes devices that arrive at a steady rate, whatever happens to the others.
type offer struct {
	hooks   []hook.Hook // What EMQX calls for each, in order.
	rate    int         // Per second.
	warmUp  int         // The seconds before devices are counted.
	seconds int         // The seconds in which they are counted.
}

// run returns when all devices have a result.
func (s *site) run(o offer) tally {
	var result tally
	var mu sync.Mutex
	var devices sync.WaitGroup
	for i := range o.rate * (o.warmUp + o.seconds) {
		devices.Go(func() {
			began := time.Now()
			served := s.device(o.hooks)
			if i < o.rate*o.warmUp {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			result.offered++
			if served {
				result.served++
				result.took += time.Since(began)
			}
		})
		time.Sleep(time.Second / time.Duration(o.rate))
	}
	devices.Wait()
	s.t.Logf("%v: %d of %d served, in %v on average", o.hooks, result.served, result.offered, result.average().Round(ms))
	return result
}

// start runs an offer in the background. The function waits for its result.
func (s *site) start(o offer) func() tally {
	result := make(chan tally, 1)
	go func() { result <- s.run(o) }()
	return func() tally { return <-result }
}

// device calls hooks as EMQX does, and reports whether all have succeeded. After a failed authentication, only client.connack follows.
func (s *site) device(hooks []hook.Hook) bool {
	client := fmt.Sprint("device-", s.devices.Add(1))
	sidecar := s.sidecars[rand.N(len(s.sidecars))]
	served, refused := true, false
	for _, h := range hooks {
		if refused && h != hook.ClientConnack {
			continue
		}
		if _, err := sidecar.call(h, client, "site/1"); err != nil {
			served = false
			refused = refused || h == hook.ClientAuthenticate
		}
	}
	return served
}

func (s *site) wantServed(result tally, atLeast int) {
	s.t.Helper()
	if result.served < atLeast {
		s.t.Errorf("%d of %d were served, want at least %d", result.served, result.offered, atLeast)
	}
}

func (s *site) wantAllServed(result tally) {
	s.t.Helper()
	s.wantServed(result, result.offered)
}

func (s *site) wantNoEjection() {
	s.t.Helper()
	if c := s.ejection.Load(); c != nil {
		s.t.Errorf("%s was ejected: %s", c.Address, c.Reason)
	}
}

// period is a stretch of time in which handlers behave differently.
type period struct{ from, until atomic.Int64 }

func (p *period) set(after, length time.Duration) {
	p.from.Store(time.Now().Add(after).UnixNano())
	p.until.Store(time.Now().Add(after + length).UnixNano())
}

// left returns 0 outside of the period.
func (p *period) left() time.Duration {
	now := time.Now().UnixNano()
	if now < p.from.Load() {
		return 0
	}
	return time.Duration(max(p.until.Load()-now, 0))
}

// pausing makes all handlers wait for the end of the period.
func (p *period) pausing(w work) work {
	return func(server int, call received) (time.Duration, error) {
		took, err := w(server, call)
		return took + p.left(), err
	}
}

// choosing does one kind of work during the period, and another outside of it.
func (p *period) choosing(during, otherwise work) work {
	return func(server int, call received) (time.Duration, error) {
		if p.left() > 0 {
			return during(server, call)
		}
		return otherwise(server, call)
	}
}
