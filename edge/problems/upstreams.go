package problems

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/internal/problem"
)

// An endpoint is slow if its median response takes slowSeconds, or slowerSeconds and slowerFactor times as long as at the others.
const (
	slowSeconds   = 1.0
	slowerSeconds = 0.25
	slowerFactor  = 10
)

// upstreams has the rules for endpoints.
func (f *finder) upstreams() {
	for _, u := range f.Upstreams {
		if u.Removed || u.Protocol == "" { // No listener uses it.
			continue
		}
		if u.DiscoveryError != "" {
			f.add(problem.DiscoveryFailing, problem.UpstreamSubject(u.Name), "the pods of upstream %s cannot be watched in Kubernetes: %s", u.Name, u.DiscoveryError)
		}
		f.availability(&u)
		f.slowness(&u)
		f.sourcePorts(&u)
		f.hooks(&u)
	}
	for _, e := range f.Drains.Evictions {
		if from := cmp.Or(e.Endpoint, e.Listener); e.Paused != "" {
			f.add(problem.DrainPaused, problem.UpstreamSubject(e.Upstream)+" "+from, "the move of clients from %s (%s) is paused with %d left: %s", cmp.Or(from, e.Upstream), e.Reason, e.Left, e.Paused)
		}
	}
}

func subjectOf(u *admin.Upstream, e *admin.Endpoint) string {
	return problem.EndpointSubject(e.Address, u.Name)
}

func nameOf(u *admin.Upstream, e *admin.Endpoint) string {
	return "endpoint " + e.Label() + " of upstream " + u.Name
}

func isDown(e *admin.Endpoint) bool {
	if e.Absent != "" {
		return e.Failing
	}
	return !e.Up || e.Provider != nil && !e.Provider.Loaded && len(e.Provider.Nodes) == 0
}

func isUsable(e *admin.Endpoint) bool {
	return e.State() == "up" && !isDown(e) && (e.MaxConnections == 0 || e.Connections < int64(e.MaxConnections))
}

// availability reports each endpoint that is down, and an upstream that has no usable one.
func (f *finder) availability(u *admin.Upstream) {
	usable, example := false, ""
	for _, e := range u.Endpoints {
		usable = usable || isUsable(&e)
		example = cmp.Or(example, e.Label()+": "+cmp.Or(e.Reason, e.State()))
		if isDown(&e) {
			f.add(problem.EndpointDown, subjectOf(u, &e), "%s is down: %s", nameOf(u, &e), e.Reason)
		}
		f.limit(subjectOf(u, &e), "max_connections of "+nameOf(u, &e), e.Connections, int64(e.MaxConnections))
	}
	switch subject := problem.UpstreamSubject(u.Name); {
	case len(u.Endpoints) == 0:
		f.add(problem.NoEndpoint, subject, "%s has no endpoints", subject)
	case !usable:
		f.add(problem.NoEndpoint, subject, "no endpoint of %s is in service (%s)", subject, example)
	}
}

// slowness reports the slow endpoints. A response time counts only while it is confirmed by new clients or calls.
func (f *finder) slowness(u *admin.Upstream) {
	var times []float64
	for _, e := range u.Endpoints {
		if seconds, _ := e.Responses(); seconds > 0 && e.State() == "up" {
			times = append(times, seconds)
		}
	}
	slices.Sort(times)
	for _, e := range u.Endpoints {
		seconds, count := e.Responses()
		if f.trends.increase(subjectOf(u, &e), "responses", count) == 0 || seconds < slowerSeconds || e.State() != "up" {
			continue
		}
		usual, comparison := times[(len(times)-1)/2], ""
		if seconds >= slowerFactor*usual {
			comparison = fmt.Sprintf(", and the others %.0f ms", 1000*usual)
		}
		if comparison != "" || seconds >= slowSeconds {
			f.add(problem.EndpointSlow, subjectOf(u, &e), "%s takes %.1f s to respond%s", nameOf(u, &e), seconds, comparison)
		}
	}
}

// sourcePorts reports the pair of a source address and an endpoint that uses the most ports, if few are left.
func (f *finder) sourcePorts(u *admin.Upstream) {
	set := f.Ports[u.Name]
	if set == nil {
		return
	}
	before, most, what := len(f.found), 0, ""
	for _, p := range set.Pairs() {
		if p.Used > most {
			most, what = p.Used, fmt.Sprintf("source ports from %s to %s", p.Source, p.Endpoint)
		}
	}
	if f.limit(problem.UpstreamSubject(u.Name)+" source ports", what, int64(most), int64(set.Ports())); len(f.found) > before {
		f.advise("add source_addresses to the upstream")
	}
}
