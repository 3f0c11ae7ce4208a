package intent

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Target is what a drain is about: a host, or an endpoint of an upstream.
type Target struct {
	Host     string `json:"host,omitempty"`     // An IP address, a host name, or a name of endpoints.
	Upstream string `json:"upstream,omitempty"` // It may be left out if only one upstream has the endpoint.
	Endpoint string `json:"endpoint,omitempty"` // An address or a name.
}

// record returns the kind and the key of the target's record.
func (t Target) record() (kind, key string) {
	if t.Host != "" {
		return KindHostDrain, t.Host
	}
	return KindDrain, Place{t.Upstream, t.Endpoint}.Key()
}

// NotFoundError means that a target names no endpoint, or several where it must name one. Its text lists the alternatives.
type NotFoundError string

func (e NotFoundError) Error() string { return string(e) }

func notFound(format string, args ...any) error { return NotFoundError(fmt.Sprintf(format, args...)) }

// Find checks what an operator has typed, and returns it with the upstream and the address of an endpoint, or with the usual notation of a host. The error is a
// [NotFoundError].
func (s *State) Find(t Target) (Target, error) {
	if t.Endpoint == "" {
		return s.findHost(t.Host)
	}
	candidates := slices.DeleteFunc(slices.Clone(s.Endpoints), func(e EndpointState) bool { return t.Upstream != "" && e.Upstream != t.Upstream })
	if t.Upstream != "" && len(candidates) == 0 && !slices.Contains(s.upstreams, t.Upstream) {
		return t, notFound("there is no upstream %.80q (upstreams: %s)", t.Upstream, listOf(s.upstreams))
	}
	switch found := match(candidates, t.Endpoint); {
	case len(found) == 1:
		return Target{Upstream: found[0].Upstream, Endpoint: found[0].Address}, nil
	case len(found) == 0 && t.Upstream == "":
		return t, notFound("there is no endpoint %.80q (endpoints: %s)", t.Endpoint, listOf(describe(candidates, EndpointState.label)))
	case len(found) == 0:
		return t, notFound("upstream %s has no endpoint %.80q (endpoints: %s)", t.Upstream, t.Endpoint, listOf(describe(candidates, EndpointState.label)))
	case t.Upstream == "":
		return t, notFound("%.80q matches %d endpoints: specify %s, or use --host for all endpoints of a host", t.Endpoint, len(found),
			strings.Join(describe(found, EndpointState.Key), " or "))
	default:
		return t, notFound("%d endpoints of upstream %s have the name %.80q: specify an address (%s), or use `--host %s` for all of them", len(found), t.Upstream, t.Endpoint,
			strings.Join(describe(found, func(e EndpointState) string { return e.Address }), " or "), t.Endpoint)
	}
}

// match returns the endpoints with this address, or else with this name. It prefers those that are still part of the configuration.
func match(candidates []EndpointState, text string) []EndpointState {
	continued := func(removed EndpointState) bool {
		return slices.ContainsFunc(candidates, func(e EndpointState) bool { return e.Address == removed.Address && !e.Gone && !e.Removed })
	}
	for _, is := range []func(EndpointState) bool{
		func(e EndpointState) bool { return e.Address == text && !e.Gone && !e.Removed },
		func(e EndpointState) bool { return e.Address == text },
		func(e EndpointState) bool { return e.Name == text && !e.Gone && (!e.Removed || !continued(e)) },
		func(e EndpointState) bool { return e.Name == text },
	} {
		if found := slices.DeleteFunc(slices.Clone(candidates), func(e EndpointState) bool { return !is(e) }); len(found) > 0 {
			return found
		}
	}
	return nil
}

func (s *State) findHost(host string) (Target, error) {
	t := Target{Host: host}
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		t.Host = ip.Unmap().String()
	}
	if host == "" || len(s.Of(t)) == 0 {
		hosts := describe(s.Endpoints, func(e EndpointState) string { return e.Address[:max(strings.LastIndexByte(e.Address, ':'), 0)] })
		return t, notFound("no endpoint is on host %.80q (hosts: %s)", host, listOf(hosts))
	}
	return t, nil
}

// Of returns the endpoints that a target from [State.Find] means on this edge. The target may come from an edge that has another name for the upstream.
func (s *State) Of(t Target) (found []EndpointState) {
	for _, e := range s.Endpoints {
		if s.Drains.Means(t, e.Place, e.Name) {
			found = append(found, e)
		}
	}
	return found
}

// Means reports whether a target from [State.Find] includes an endpoint.
func (d *Drains) Means(t Target, p Place, name string) bool {
	switch {
	case t.Host != "":
		return onHost(p.Address, name, t.Host)
	case p.Address != t.Endpoint:
		return false
	}
	former, configured := d.former[p.Upstream]
	return !configured || p.Upstream == t.Upstream || slices.Contains(former, t.Upstream) ||
		slices.ContainsFunc(d.about(p, name), func(r *drainRecord) bool { return r.place.Upstream == t.Upstream })
}

func (e EndpointState) label() string { return strings.TrimSpace(e.Name + " " + e.Address) }

// describe returns the different texts of some endpoints.
func describe(endpoints []EndpointState, text func(EndpointState) string) (texts []string) {
	for _, e := range endpoints {
		if t := text(e); !slices.Contains(texts, t) {
			texts = append(texts, t)
		}
	}
	return texts
}

// maxListed is how many alternatives an error lists.
const maxListed = 20

func listOf(texts []string) string {
	switch {
	case len(texts) == 0:
		return "none"
	case len(texts) > maxListed:
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxListed], ", "), len(texts)-maxListed)
	}
	return strings.Join(texts, ", ")
}
