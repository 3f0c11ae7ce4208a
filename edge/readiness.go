package edge

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// firstResponseWait is how long the first request for /readyz waits for an endpoint. A probe of Kubernetes times out after a second.
	firstResponseWait = 500 * time.Millisecond
	// minProbeTimeout applies even if connect_timeout is shorter, because a TCP probe also waits to see that its connection stays open.
	minProbeTimeout = 2 * time.Second
	// discoveryGrace is how long after the start an upstream without endpoints keeps the edge from being ready. After that, the edge serves
	// its other upstreams.
	discoveryGrace = 30 * time.Second
)

// readiness decides the response to /readyz. A new edge becomes ready once an endpoint has worked (accepted a connection or passed a
// probe), and stays ready if endpoints fail later. Until probing begins, untried endpoints are assumed to work.
//
// An edge that is not ready gets no clients, so it has to probe the endpoints itself. It begins when it is first asked whether it is
// ready. If nobody asks, it sends no such probes.
type readiness struct {
	current      *currentGeneration
	accepting    func() (bool, string) // Whether the process takes connections at all, and why not.
	started      time.Time
	latchedReady atomic.Bool // The edge has been ready with an upstream that worked.

	asked                 chan struct{} // Closed at the first request for the readiness.
	probed                chan struct{} // Closed when probing first ends, usually because an upstream works.
	markAsked, markProbed func()
	waitUntil             time.Time // When await stops waiting for probed. It is set before asked is closed.

	failures sync.Map // The latest probe error as a string, by upstream.
}

func newReadiness(current *currentGeneration, accepting func() (bool, string)) *readiness {
	r := &readiness{current: current, accepting: accepting, started: time.Now(), asked: make(chan struct{}), probed: make(chan struct{})}
	r.markProbed = sync.OnceFunc(func() { close(r.probed) })
	r.markAsked = sync.OnceFunc(func() {
		r.waitUntil = time.Now().Add(firstResponseWait)
		close(r.asked)
	})
	return r
}

// await starts the probes, and gives the first ones a moment to succeed.
func (r *readiness) await(ctx context.Context) {
	r.markAsked()
	ctx, cancel := context.WithDeadline(ctx, r.waitUntil)
	defer cancel()
	select {
	case <-r.probed:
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

func (p *planner) useReadiness() error {
	r, g := p.readiness, p.g
	_, err := component.Use(p.plan, component.Spec[*readiness]{
		Name: "readiness.attempts", Settings: g.loadCount, // Every reload restarts the probes.
		Stateless: "the readiness passes on their result", // An upgrade saves nothing here: hasBeenReady has the probes' result.
		Open:      func(*readiness) (*readiness, error) { return r, nil },
		Configure: func(r *readiness) {
			for _, l := range g.config.Listeners {
				if l.WebSocket.HealthPath != "" { // A listener answers its health path without waiting, so probe in advance.
					r.markAsked()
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
	defer r.markProbed()
	r.failures.Clear()
	for _, one := range r.healthOfUpstreams(g) {
		if one.worked || one.isHookUpstream || r.latchedReady.Load() {
			return
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var attempts sync.WaitGroup
	for _, name := range g.usedUpstreams() {
		up, c := g.upstreams[name], g.config.Upstreams[name]
		prober, timeout := balancer.Prober(probe.TCP{Dialer: up.dialer}), max(c.ConnectTimeout, minProbeTimeout)
		if up.check != nil { // The active check's own first probe may be a whole interval away.
			prober, timeout = up.check, c.Health.Active.Timeout
		}
		attempts.Go(func() {
			defer cancel()
			up.pool.Reach(ctx, prober, timeout, func(addr string, err error) { r.failures.Store(name, addr+": "+balancer.Describe(err)) })
		})
	}
	attempts.Wait()
}

// ready reports whether load balancers should send clients here. The text says what is wrong, and may be set even if the edge is ready. An
// upstream that fails while others work is shown in the status, not here.
func (r *readiness) ready() (bool, string) {
	if ok, why := r.accepting(); !ok {
		return false, why
	}
	g := r.current.Load()
	ok, why := r.evaluate(r.healthOfUpstreams(g), time.Since(r.started))
	if ok {
		why = strings.Trim(why+"; "+g.missingAddresses(), "; ")
	}
	return ok, why
}

// hasBeenReady is the state of the readiness for the next process.
func (r *readiness) hasBeenReady() bool {
	r.evaluate(r.healthOfUpstreams(r.current.Load()), time.Since(r.started)) // It updates latchedReady.
	return r.latchedReady.Load()
}

func (r *readiness) restore(hasBeenReady bool) { r.latchedReady.Store(hasBeenReady) }

// missingAddresses names the addresses of listeners that another process still has, or returns "". They do not affect readiness.
func (g *generation) missingAddresses() string {
	var all []string
	for _, p := range g.addressesInUse() {
		all = append(all, p.Message)
	}
	return strings.Join(all, "; ")
}

type upstreamHealth struct {
	upstream          string
	endpoints, usable int    // Usable endpoints get connections.
	excluded          bool   // Some endpoints are withheld because their nodes lack hooks.
	isHookUpstream    bool   // It counts as working, because EMQX must reach mqedge even if no hook server works.
	worked            bool   // An endpoint has ever worked.
	triedInVain       bool   // No endpoint has worked, although they are being probed or have all failed.
	failure           string // Why mqedge's own latest attempt failed. It may be empty.
}

// usedUpstreams names the upstreams that listeners use.
func (g *generation) usedUpstreams() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.upstreams)), func(name string) bool { return !g.served.Used(name) })
}

func (r *readiness) healthOfUpstreams(g *generation) []upstreamHealth {
	var all []upstreamHealth
	for _, name := range g.usedUpstreams() {
		up := g.upstreams[name]
		one := upstreamHealth{
			upstream: name, isHookUpstream: g.config.Upstreams[name].ExHook != nil, worked: up.pool.HasWorked(), failure: r.failureOf(name),
		}
		probing := r.isAsked() && !r.latchedReady.Load()
		allTriedAndFailed := up.pool.NeverWorked
		one.triedInVain = !one.worked && (probing || allTriedAndFailed())
		for _, ep := range up.pool.Status().Endpoints {
			one.endpoints++
			one.excluded = one.excluded || ep.Excluded
			// A failed active check does not count, because the pool still tries all endpoints if all checks fail.
			inService := !ep.Ejected && !ep.Excluded
			isGRPC := up.calls != nil // All its endpoints count, because calls even try ejected endpoints as a last resort.
			if inService || isGRPC {
				one.usable++
			}
		}
		all = append(all, one)
	}
	return all
}

// problem returns why the upstream cannot serve clients, or "".
func (r upstreamHealth) problem() string {
	switch {
	case r.isHookUpstream:
		return ""
	case r.endpoints == 0 && r.worked:
		return "has no endpoints left"
	case r.endpoints == 0:
		return "has no endpoints yet"
	case r.triedInVain && r.failure != "":
		return fmt.Sprintf("has no endpoint that has worked yet (%s)", r.failure)
	case r.triedInVain:
		return "has no endpoint that has worked yet"
	case r.usable == 0 && r.excluded:
		return "has no reachable endpoint whose EMQX node has loaded its hooks"
	case r.usable == 0:
		return "has no endpoint that can be reached"
	}
	return ""
}

// evaluate decides whether the upstreams let the edge be ready, and updates latchedReady. Once that is set, the endpoints no longer matter:
// if they fail later, they probably fail for all edges, and moving the clients to another edge would not help them.
func (r *readiness) evaluate(all []upstreamHealth, uptime time.Duration) (ready bool, why string) {
	var problems []string
	awaitsDiscovery, anyWorked := false, false
	for _, one := range all {
		if problem := one.problem(); problem != "" {
			problems = append(problems, "upstream "+one.upstream+" "+problem)
		}
		worked := one.worked || one.isHookUpstream
		anyWorked = anyWorked || worked
		awaitsDiscovery = awaitsDiscovery || !worked && one.endpoints == 0 && uptime < discoveryGrace
	}
	if anyWorked && !awaitsDiscovery {
		r.latchedReady.Store(true)
	}
	latchedReady := r.latchedReady.Load()
	noneUsable := len(all) > 0 && len(problems) == len(all)
	switch {
	case noneUsable:
		return latchedReady, strings.Join(problems, "; ")
	case awaitsDiscovery && !latchedReady:
		return false, strings.Join(problems, "; ")
	}
	return true, ""
}
