package doctor

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/probe"
)

// endpoints evaluates the answers of the endpoints.
func endpoints(s subject) []Finding {
	var out []Finding
	for _, u := range s.needs.upstreams {
		var failed, disagree, drain []string
		var reason *probe.ProxyMismatch
		for _, e := range u.endpoints {
			err := s.host.Endpoints[e.key]
			if err == nil {
				continue
			}
			mismatch, disagrees := errors.AsType[*probe.ProxyMismatch](err)
			_, drains := errors.AsType[balancer.Draining](err)
			switch {
			case disagrees:
				disagree = append(disagree, e.address)
				reason = mismatch
			case drains:
				drain = append(drain, fmt.Sprintf("%s  %v", e.address, err))
			default:
				failed = append(failed, fmt.Sprintf("%s  %s%s", e.address, survey.Cause(err), s.host.instead(e)))
			}
		}
		if failed != nil {
			f := Finding{
				Severity: Warning, What: fmt.Sprintf("upstream %s: %d of %s cannot be used", u.name, len(failed), numtext.Count(len(u.endpoints), "endpoint")),
				Why: "mqedge uses the other endpoints, and retries these.", Details: failed,
			}
			if len(failed) == len(u.endpoints) {
				f.Severity = Error
				f.What = fmt.Sprintf("upstream %s: none of its endpoints can be used", u.name)
				f.Why = u.withoutEndpoints()
			}
			out = append(out, f)
		}
		out = append(out, failingChecks(u, s.host)...)
		if disagree != nil {
			out = append(out, mismatched(u, disagree, reason))
		}
		if drain != nil {
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("upstream %s: %d of %s reported that no new clients should be sent", u.name, len(drain), numtext.Count(len(u.endpoints), "endpoint")), Details: drain,
			})
		}
	}
	return out
}

// withoutEndpoints says what happens if no endpoint can be used.
func (u upstream) withoutEndpoints() string {
	switch {
	case slices.Contains(u.protocols, "grpc"):
		return "No hook call or other gRPC call would reach a server."
	case slices.Contains(u.protocols, "http"):
		return "Every request would fail."
	}
	return "Every client would be refused."
}

// instead names the program that uses the port of an endpoint on this host, if it is not EMQX.
func (h *Host) instead(e endpoint) string {
	if !e.isLocal(h) {
		return ""
	}
	ip := e.addresses(h)[0]
	holder, found := h.listener(e.port, ip)
	if !found || !receives(ip, holder) || h.ofEMQX(holder) {
		return ""
	}
	return "; " + h.holder(holder) + " listens there"
}

// mismatched is the finding that only one side uses PROXY protocol.
func mismatched(u upstream, addresses []string, reason *probe.ProxyMismatch) Finding {
	f := Finding{
		Severity: Error, What: fmt.Sprintf("upstream %s: %s", u.name, reason.What()),
		Why: "No client would get a CONNACK. To fix this, " + reason.Remedy() + ".", Details: addresses,
	}
	if !reason.Expects {
		f.Commands = []string{
			"docker run -e EMQX_LISTENERS__TCP__DEFAULT__PROXY_PROTOCOL=true …",
			"docker run -e EMQX_LISTENER__TCP__EXTERNAL__PROXY_PROTOCOL=on … # EMQX 4",
		}
	}
	return f
}
