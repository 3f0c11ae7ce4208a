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

// Ready reports whether load balancers should send clients here, and why not. If it is ready, the text names missing addresses. An upstream that fails while others
// work is shown in the status, not here.
func (s source) Ready() (bool, string) {
	if s.e.draining.Load() {
		return false, reasonDraining
	}
	// Connections would wait here, and another edge may have capacity.
	if ok, why := s.e.limits.Accepting(); !ok {
		return false, why
	}
	g := s.e.current.Load()
	ok, why := ready(reaches(g), time.Since(s.e.started))
	if ok {
		why = g.missing()
	}
	return ok, why
}

// takesClients is the answer to load balancers that ask a listener. After an upgrade the next process has the address.
func (e *Edge) takesClients() bool {
	ok, _ := source{e}.Ready()
	return ok || e.Replaced()
}

// missing names the addresses of listeners that another process still has, or returns "". The edge is ready, as its other listeners serve.
func (g *generation) missing() string {
	var all []string
	for _, a := range g.awaited {
		if a.Role == sockets.Listener {
			all = append(all, fmt.Sprintf("another process has %s (%s)", a.Addr, a.Key))
		}
	}
	return strings.Join(all, "; ")
}

// reach counts the endpoints of an upstream, and those that get connections.
type reach struct {
	upstream          string
	endpoints, usable int
	excluded          bool // some lack their hooks
}

// reaches returns the counts for the upstreams that listeners use.
func reaches(g *generation) []reach {
	var all []reach
	for _, name := range slices.Sorted(maps.Keys(g.upstreams)) {
		if g.protocols[name] == "" {
			continue
		}
		up, r := g.upstreams[name], reach{upstream: name}
		for _, ep := range up.pool.Status().Endpoints {
			r.endpoints++
			r.excluded = r.excluded || ep.Excluded
			// If all checks fail, all endpoints are still tried, as the check may be wrong. Hook calls are answered without a provider, too.
			if !ep.Ejected && !ep.Excluded || up.calls != nil {
				r.usable++
			}
		}
		all = append(all, r)
	}
	return all
}

// ready decides for an edge that started this long ago.
func ready(all []reach, up time.Duration) (bool, string) {
	var wrong []string
	unknown := false
	for _, r := range all {
		switch {
		case r.endpoints == 0:
			unknown = true
			wrong = append(wrong, fmt.Sprintf("upstream %s has no endpoints yet", r.upstream))
		case r.usable == 0 && r.excluded:
			wrong = append(wrong, fmt.Sprintf("upstream %s has no endpoint that can be reached and has its hooks", r.upstream))
		case r.usable == 0:
			wrong = append(wrong, fmt.Sprintf("upstream %s has no endpoint that can be reached", r.upstream))
		}
	}
	none := len(all) > 0 && len(wrong) == len(all)
	if none || unknown && up < firstEndpoints {
		return false, strings.Join(wrong, "; ")
	}
	return true, ""
}
