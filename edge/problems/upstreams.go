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

// An endpoint is slow if its median response takes at least slowSeconds. It is also slow if it is an outlier: it takes outlierFactor times
// as long as is usual in its upstream, and at least minOutlierSeconds.
const (
	slowSeconds       = 1.0
	minOutlierSeconds = 0.25
	outlierFactor     = 10
)

// busyTooLong is how long an endpoint may limit its new connections, as in a short storm, before that is a problem.
const busyTooLong = 30 * time.Second

// checkUpstreams has the rules for endpoints.
func (f *finder) checkUpstreams() {
	for _, u := range f.Upstreams {
		hasNoListener := u.Removed || u.Protocol == ""
		if hasNoListener {
			continue
		}
		if u.DiscoveryError != "" {
			f.add(problem.DiscoveryFailing, problem.UpstreamSubject(u.Name), "the pods of upstream %s cannot be watched in Kubernetes: %s", u.Name, u.DiscoveryError)
		}
		f.checkAvailability(&u)
		f.checkStalledCalls(&u)
		f.checkSlowness(&u)
		f.checkSourcePorts(&u)
		f.checkHooks(&u)
		f.checkExpiredCalls(&u)
	}
	f.checkPausedEvictions()
}

// checkPausedEvictions reports the drains and other moves of clients that cannot continue.
func (f *finder) checkPausedEvictions() {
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
			f.setRemedy("remove the cause, and it continues by itself; " + strings.Join(advice, "; "))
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

// checkStalledCalls reports a gRPC upstream whose queued calls are stuck.
func (f *finder) checkStalledCalls(u *admin.Upstream) {
	hasFullServer := slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.State.InService() && isFull(e) })
	if !hasFullServer || !f.StalledCalls[u.Name] {
		return
	}
	subject := problem.UpstreamSubject(u.Name)
	f.add(problem.NoEndpoint, subject, "no endpoint of %s can take calls: open calls fill max_connections, and none has ended for %v", subject, exhook.StallTime)
	f.setRemedy("raise max_connections of its endpoints, which also counts long-lived streams, or restart servers that hang")
}

// checkExpiredCalls reports gRPC calls other than hooks that have reached their deadline after being queued. Other errors of such calls are
// not reported, because they may be normal responses of their service.
func (f *finder) checkExpiredCalls(u *admin.Upstream) {
	counts, found := f.OtherCalls[u.Name]
	if !found {
		return
	}
	subject := problem.UpstreamSubject(u.Name) + " other"
	all, expired := f.trends.increase(subject, "ended", counts.Ended), f.trends.increase(subject, "expired", counts.Expired)
	if !significant(int(expired), int(all), minLostCalls) {
		return
	}
	kind := problem.CallsExpiring
	if mostFail(expired, all) {
		kind = problem.RequestsFailing
	}
	f.add(kind, subject, "%d of the latest %d calls of upstream %s have expired after waiting for a server", expired, all, u.Name)
	f.setRemedy(problem.ExpiringCallsAdvice)
}

// checkAvailability reports each endpoint that is down, busy or nearly full, and an upstream that has no usable endpoint.
func (f *finder) checkAvailability(u *admin.Upstream) {
	subject := problem.UpstreamSubject(u.Name)
	if len(u.Endpoints) == 0 {
		f.add(problem.NoEndpoint, subject, "%s has no endpoints", subject)
		return
	}
	hasHookServers := u.Protocol == "grpc" && u.ExHook != nil // They are meant to work at their limit.
	for _, node := range u.Nodes() {
		for _, e := range node {
			if e.State == admin.Down {
				f.addEndpointDown(u, node, &e)
			}
			if e.State.InService() && e.BusyFor >= busyTooLong {
				f.add(problem.EndpointBusy, subjectOf(u, &e), "%s keeps closing new connections without a response, and accepts only some", nameOf(u, &e))
			}
			f.checkAdditionalConnections(u, &e)
			if !hasHookServers {
				f.checkLimit(subjectOf(u, &e), "max_connections of "+nameOf(u, &e), e.Connections, int64(e.MaxConnections))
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
		if example.State == admin.Withheld && f.lacksHooks(u, &example) {
			f.setRemedy(problem.MissingHooksAdvice)
		}
	}
}

// checkAdditionalConnections reports a gRPC server whose limit of concurrent streams holds calls back.
func (f *finder) checkAdditionalConnections(u *admin.Upstream, e *admin.Endpoint) {
	if e.Provider == nil || e.Provider.AdditionalConnectError == "" {
		return
	}
	f.add(problem.EndpointBusy, subjectOf(u, e), "%s has no free stream, and another connection cannot be opened: %s",
		nameOf(u, e), e.Provider.AdditionalConnectError)
	f.setRemedy("raise the server's limits of streams and connections, or set the endpoint's max_connections to what the server allows")
}

// addEndpointDown reports an endpoint that is down. Views merge problems with the same cause into a list of names. If the whole node is
// down, that list shows the node's name instead of each endpoint.
func (f *finder) addEndpointDown(u *admin.Upstream, node admin.Node, e *admin.Endpoint) {
	f.add(problem.EndpointDown, subjectOf(u, e), "%s is down: %s", nameOf(u, e), e.Reason)
	name := e.Label()
	if node.Name() != "" && node.IsUniform() {
		name = node.Name()
	}
	f.groupByCause(name, "down in upstream "+u.Name+": "+cmp.Or(e.Cause, e.Reason))
	f.adviseIfClosing(u, e)
	if e.Contact.NeverReached && e.Provider == nil {
		f.setRemedy("check the address, the server and the network, since no connection has succeeded yet; drain what is not meant to run yet")
	}
	if e.Provider != nil && e.Provider.LacksService {
		f.setRemedy("correct its port, the route of a proxy in front of it, or exhook.call_as; remove the endpoint if it is not a hook server, " +
			"because calls of hooks that no other server registers fail until then")
	}
}

// checkSlowness reports the endpoints in service that respond slowly, or much more slowly than is usual in their upstream. A response time
// counts only while new clients or calls confirm it. The balancer avoids an endpoint whose logins hang, so that endpoint may get no such
// clients. New clients at any endpoint of the upstream then count instead.
func (f *finder) checkSlowness(u *admin.Upstream) {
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
		isOutlier := seconds >= minOutlierSeconds && seconds >= outlierFactor*usual
		switch {
		case e.LoginsHang:
			f.add(problem.EndpointSlow, subjectOf(u, &e), "the latest logins at %s have waited %.1f s or longer for a response", nameOf(u, &e), seconds)
		case isOutlier:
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

// checkSourcePorts reports the pair of a source address and an endpoint that uses the most ports, if few are left.
func (f *finder) checkSourcePorts(u *admin.Upstream) {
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
	f.checkLimit(problem.UpstreamSubject(u.Name)+" source ports", what, used, limit)
	f.setRemedy("add source_addresses to the upstream")
}
