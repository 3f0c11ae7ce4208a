package edge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/sockets"
)

// firstEndpoints is how long after its start an edge is not ready if an upstream has no endpoints. After that, a service that nobody announces does not prevent it
// from serving the others.
const firstEndpoints = 30 * time.Second

// Ready reports whether load balancers should send clients here, and why not. If it is ready, the text names what is wrong all the same. An upstream that fails
// while others work is shown in the status, not here.
func (s source) Ready() (bool, string) {
	if s.e.draining.Load() {
		return false, reasonDraining
	}
	// Connections would wait here, and another edge may have capacity.
	if ok, why := s.e.limits.Accepting(); !ok {
		return false, why
	}
	g := s.e.current.Load()
	ok, why := s.e.readiness.judge(s.e.readiness.reaches(g), time.Since(s.e.started))
	if ok {
		why = strings.Trim(why+"; "+g.missing(), "; ")
	}
	return ok, why
}

// takesClients is the answer to load balancers that ask a listener. After an upgrade the next process has the address.
func (e *Edge) takesClients() bool {
	ok, _ := source{e}.Ready()
	return ok || e.Replaced()
}

// hasBeenReady is the state of the readiness for the next process.
func (e *Edge) hasBeenReady() bool {
	e.readiness.judge(e.readiness.reaches(e.current.Load()), time.Since(e.started))
	return e.readiness.proven.Load()
}

// missing names the addresses of listeners that another process still has, or returns "". The edge is ready, as its other listeners serve.
func (g *generation) missing() string {
	var all []string
	for _, a := range g.awaited {
		if a.Role == sockets.Listener {
			all = append(all, fmt.Sprintf("another process is using %s (%s)", a.Addr, a.Key))
		}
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
	return slices.DeleteFunc(slices.Sorted(maps.Keys(g.upstreams)), func(name string) bool { return g.protocols[name] == "" })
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
