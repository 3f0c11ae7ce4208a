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
	// firstAnswer is how long the first request for /readyz waits for an endpoint. A probe of Kubernetes times out after a second.
	firstAnswer = 500 * time.Millisecond
	// minReachTimeout is the time that mqedge's own connection has even if connect_timeout is shorter, because it also has to stay open.
	minReachTimeout = 2 * time.Second
	// firstEndpoints is how long after its start an edge is not ready if an upstream has no endpoints. After that, a service that nobody announces does not prevent it
	// from serving the others.
	firstEndpoints = 30 * time.Second
)

// readiness finds out whether an endpoint works, and remembers that the edge has been ready.
//
// An edge that is not ready gets no clients, so it has to try the endpoints itself. It begins with that when the readiness is first asked for.
// Where nobody asks, endpoints get no connections besides those of clients and checks.
type readiness struct {
	current   *inForce
	accepting func() (bool, string) // whether the process takes connections at all, and why not
	started   time.Time
	proven    atomic.Bool // the edge has been ready with an upstream that worked

	asked, found  chan struct{} // closed when the readiness is first asked for, and when an upstream is first known to work
	ask, announce func()        // close them
	waitUntil     time.Time     // for found; set before asked is closed

	failures sync.Map // the latest one of each upstream, as a string by its name
}

// newReadiness returns the readiness of a new process. After an upgrade it begins as proven, because older versions do not pass on this state.
func newReadiness(current *inForce, accepting func() (bool, string), upgraded bool) *readiness {
	r := &readiness{current: current, accepting: accepting, started: time.Now(), asked: make(chan struct{}), found: make(chan struct{})}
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
func (p *planner) useReadiness() error {
	r, g := p.readiness, p.g
	_, err := component.Use(p.plan, component.Spec[*readiness]{
		Name: "readiness.attempts", Settings: g.reads,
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

// ready reports whether load balancers should send clients here, and why not. If it is ready, the text names what is wrong all the same. An upstream that fails
// while others work is shown in the status, not here.
func (r *readiness) ready() (bool, string) {
	if ok, why := r.accepting(); !ok {
		return false, why
	}
	g := r.current.Load()
	ok, why := r.judge(r.reaches(g), time.Since(r.started))
	if ok {
		why = strings.Trim(why+"; "+g.missing(), "; ")
	}
	return ok, why
}

// hasBeenReady is the state of the readiness for the next process.
func (r *readiness) hasBeenReady() bool {
	r.judge(r.reaches(r.current.Load()), time.Since(r.started))
	return r.proven.Load()
}

func (r *readiness) restore(hasBeenReady bool) { r.proven.Store(hasBeenReady) }

// missing names the addresses of listeners that another process still has, or returns "". The edge is ready, as its other listeners serve.
func (g *generation) missing() string {
	var all []string
	for _, p := range g.addressesInUse() {
		all = append(all, p.Message)
	}
	return strings.Join(all, "; ")
}

// reach is what an upstream adds to the readiness.
type reach struct {
	upstream          string
	endpoints, usable int    // usable ones get connections
	excluded          bool   // some lack their hooks
	hooks             bool   // it has exhook, so EMQX must reach it whether or not a provider works
	worked            bool   // an endpoint has worked
	doubted           bool   // none has, although they have been tried or are being tried
	failure           string // Why mqedge's own latest attempt failed. It may be empty.
}

// used returns the names of the upstreams that listeners use.
func (g *generation) used() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.upstreams)), func(name string) bool { return !g.served.Used(name) })
}

// reaches describes the upstreams that listeners use.
func (r *readiness) reaches(g *generation) []reach {
	var all []reach
	for _, name := range g.used() {
		up := g.upstreams[name]
		one := reach{upstream: name, hooks: g.config.Upstreams[name].ExHook != nil, worked: up.pool.HasWorked(), failure: r.failureOf(name)}
		one.doubted = !one.worked && (r.isAsked() && !r.proven.Load() || up.pool.NeverWorked())
		for _, ep := range up.pool.Status().Endpoints {
			one.endpoints++
			one.excluded = one.excluded || ep.Excluded
			// If all checks fail, all endpoints are still tried, as the check may be wrong. So is an ejected endpoint for calls.
			if !ep.Ejected && !ep.Excluded || up.calls != nil {
				one.usable++
			}
		}
		all = append(all, one)
	}
	return all
}

// problem returns why the upstream cannot serve clients, or "".
func (r reach) problem() string {
	switch {
	case r.hooks:
		return ""
	case r.endpoints == 0 && r.worked:
		return "has no endpoints left"
	case r.endpoints == 0:
		return "has no endpoints yet"
	case r.doubted && r.failure != "":
		return fmt.Sprintf("has no endpoint that has worked yet (%s)", r.failure)
	case r.doubted:
		return "has no endpoint that has worked yet"
	case r.usable == 0 && r.excluded:
		return "has no reachable endpoint whose EMQX node has loaded its hooks"
	case r.usable == 0:
		return "has no endpoint that can be reached"
	}
	return ""
}

// judge decides for an edge that started this long ago. Once an edge has been ready with an upstream that worked, its endpoints no longer matter: if they fail
// later, they probably fail for all edges, and moving the clients to another edge would not help them.
func (r *readiness) judge(all []reach, up time.Duration) (ready bool, why string) {
	var wrong []string
	awaited, worked := false, false
	for _, one := range all {
		if problem := one.problem(); problem != "" {
			wrong = append(wrong, "upstream "+one.upstream+" "+problem)
		}
		works := one.worked || one.hooks
		worked = worked || works
		awaited = awaited || !works && one.endpoints == 0 && up < firstEndpoints
	}
	if worked && !awaited {
		r.proven.Store(true)
	}
	proven := r.proven.Load()
	if none := len(all) > 0 && len(wrong) == len(all); none || awaited && !proven {
		return proven, strings.Join(wrong, "; ")
	}
	return true, ""
}
