package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/ports"
)

// An endpoint is slow if its median response takes slowSeconds, or slowerSeconds and slowerFactor times as long as at the others.
const (
	slowSeconds   = 1.0
	slowerSeconds = 0.25
	slowerFactor  = 10
)

// busyTooLong is how long an endpoint may limit its new connections, as in a short storm, before that is a problem.
const busyTooLong = 30 * time.Second

// upstreams has the rules for endpoints.
func (f *finder) upstreams() {
	for _, u := range f.Upstreams {
		hasNoListener := u.Removed || u.Protocol == ""
		if hasNoListener {
			continue
		}
		if u.DiscoveryError != "" {
			f.add(problem.DiscoveryFailing, problem.UpstreamSubject(u.Name), "the pods of upstream %s cannot be watched in Kubernetes: %s", u.Name, u.DiscoveryError)
		}
		f.availability(&u)
		f.stalledCalls(&u)
		f.slowness(&u)
		f.sourcePorts(&u)
		f.hooks(&u)
		f.expiredCalls(&u)
	}
	f.pausedEvictions()
}

// pausedEvictions reports the drains and other moves of clients that cannot continue.
func (f *finder) pausedEvictions() {
	for _, e := range f.Drains.Evictions {
		if e.Paused == "" {
			continue
		}
		from := cmp.Or(e.Endpoint, e.Listener)
		name := cmp.Or(from, e.Upstream)
		if known, found := f.Endpoint(e.Upstream, e.Endpoint); found {
			name = known.Label()
		}
		f.add(problem.DrainPaused, problem.UpstreamSubject(e.Upstream)+" "+from, "the move of clients from %s (%s) is paused with %d left: %s", name, e.Reason, e.Left, e.Paused)
		if advice := e.Advice(); len(advice) > 0 {
			f.advise("remove the cause, and it continues by itself; " + strings.Join(advice, "; "))
		}
	}
}

func subjectOf(u *admin.Upstream, e *admin.Endpoint) string {
	return problem.EndpointSubject(e.Address, u.Name)
}

// nameOf returns how messages name an endpoint. It begins with the node, if there is one.
func nameOf(u *admin.Upstream, e *admin.Endpoint) string {
	if e.Node != "" {
		return e.Label() + " of upstream " + u.Name
	}
	return "endpoint " + e.Label() + " of upstream " + u.Name
}

// isUsable reports whether an endpoint serves new clients or calls. Clients are refused if it is full, but gRPC calls wait for their turn.
func isUsable(u *admin.Upstream, e admin.Endpoint) bool {
	return e.State.InService() && (!isFull(e) || u.Protocol == "grpc")
}

func isFull(e admin.Endpoint) bool {
	return e.MaxConnections > 0 && e.Connections >= int64(e.MaxConnections)
}

// stalledCalls reports a gRPC upstream whose calls wait for a turn that does not come.
func (f *finder) stalledCalls(u *admin.Upstream) {
	hasFullServer := slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.State.InService() && isFull(e) })
	if !hasFullServer || !f.StalledCalls[u.Name] {
		return
	}
	subject := problem.UpstreamSubject(u.Name)
	f.add(problem.NoEndpoint, subject, "no endpoint of %s can take calls: open calls fill max_connections, and none has ended for %v", subject, exhook.StallTime)
	f.advise("raise max_connections of its endpoints, which also counts long-lived streams, or restart servers that hang")
}

// availability reports each endpoint that is down, busy or nearly full, and an upstream that has no usable endpoint.
func (f *finder) availability(u *admin.Upstream) {
	subject := problem.UpstreamSubject(u.Name)
	if len(u.Endpoints) == 0 {
		f.add(problem.NoEndpoint, subject, "%s has no endpoints", subject)
		return
	}
	hasHookServers := u.Protocol == "grpc" && u.ExHook != nil // They are meant to work at their limit.
	for _, node := range u.Nodes() {
		for _, e := range node {
			if e.State == admin.Down {
				f.endpointDown(u, node, &e)
			}
			if e.State.InService() && e.BusyFor >= busyTooLong {
				f.add(problem.EndpointBusy, subjectOf(u, &e), "%s keeps closing new connections without a response, and accepts only some", nameOf(u, &e))
			}
			if !hasHookServers {
				f.limit(subjectOf(u, &e), "max_connections of "+nameOf(u, &e), e.Connections, int64(e.MaxConnections))
			}
		}
	}
	if !slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return isUsable(u, e) }) {
		example := slices.MinFunc(u.Endpoints, func(a, b admin.Endpoint) int { return cmp.Compare(a.State.Rank(), b.State.Rank()) })
		why := strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", example.Label(), example.State, example.Reason), ": ")
		work := "clients"
		if u.Protocol == "grpc" {
			work = "calls"
		}
		f.add(problem.NoEndpoint, subject, "no endpoint of %s can take %s (%s)", subject, work, why)
		f.adviseIfClosing(u, &example)
	}
}

// endpointDown reports an endpoint of a node. If the whole node is down, a list of names needs only that of the node.
func (f *finder) endpointDown(u *admin.Upstream, node admin.Node, e *admin.Endpoint) {
	f.add(problem.EndpointDown, subjectOf(u, e), "%s is down: %s", nameOf(u, e), e.Reason)
	name := e.Label()
	if node.Name() != "" && node.IsUniform() {
		name = node.Name()
	}
	f.share(name, "down in upstream "+u.Name+": "+cmp.Or(e.Cause, e.Reason))
	f.adviseIfClosing(u, e)
	if e.Contact.NeverReached && e.Provider == nil {
		f.advise("check the address, the server and the network, since no connection has succeeded yet; drain what is not meant to run yet")
	}
	if e.Provider != nil && e.Provider.LacksService {
		f.advise("correct its port, the route of a proxy in front of it, or exhook.call_as; remove the endpoint if it is not a hook server, " +
			"because calls of hooks that no other server registers fail until then")
	}
}

// slowness reports the endpoints in service that respond slowly, or much more slowly than is usual in their upstream. A response time
// counts only while new clients or calls confirm it. An endpoint whose logins hang is avoided, so for it the clients of all endpoints count.
func (f *finder) slowness(u *admin.Upstream) {
	usual := usualResponseTime(u)
	hasNewClients := func(e admin.Endpoint) bool {
		_, count := e.Responses()
		return f.trends.increase(subjectOf(u, &e), "responses", count) > 0
	}
	for _, e := range u.Endpoints {
		seconds, _ := e.Responses()
		confirmed := hasNewClients(e) || e.LoginsHang && slices.ContainsFunc(u.Endpoints, hasNewClients)
		if !confirmed || !e.State.InService() {
			continue
		}
		slowerThanOthers := seconds >= slowerSeconds && seconds >= slowerFactor*usual
		switch {
		case e.LoginsHang:
			f.add(problem.EndpointSlow, subjectOf(u, &e), "the latest logins at %s have waited %.1f s or longer for a response", nameOf(u, &e), seconds)
		case slowerThanOthers:
			f.add(problem.EndpointSlow, subjectOf(u, &e), "%s takes %.1f s to respond, and the others %.0f ms", nameOf(u, &e), seconds, 1000*usual)
		case seconds >= slowSeconds:
			f.add(problem.EndpointSlow, subjectOf(u, &e), "%s takes %.1f s to respond", nameOf(u, &e), seconds)
		}
	}
}

// usualResponseTime returns the lower median of the response times of the endpoints in service, in seconds. It is 0 if none has responded.
func usualResponseTime(u *admin.Upstream) float64 {
	var times []float64
	for _, e := range u.Endpoints {
		if seconds, _ := e.Responses(); seconds > 0 && e.State.InService() {
			times = append(times, seconds)
		}
	}
	if len(times) == 0 {
		return 0
	}
	slices.Sort(times)
	return times[(len(times)-1)/2]
}

// sourcePorts reports the pair of a source address and an endpoint that uses the most ports, if few are left.
func (f *finder) sourcePorts(u *admin.Upstream) {
	set := f.Ports[u.Name]
	if set == nil {
		return
	}
	var busiest ports.Pair
	for _, pair := range set.Pairs() {
		if pair.Used > busiest.Used {
			busiest = pair
		}
	}
	used := int64(busiest.Used)
	limit := int64(set.Ports())
	if !isNearLimit(used, limit) {
		return
	}
	what := fmt.Sprintf("source ports from %s to %s", busiest.Source, busiest.Endpoint)
	f.limit(problem.UpstreamSubject(u.Name)+" source ports", what, used, limit)
	f.advise("add source_addresses to the upstream")
}
