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

// endpoints reports the endpoints whose probe has failed.
func endpoints(s subject) []Finding {
	var out []Finding
	for _, u := range s.needs.upstreams {
		var failed, mismatching, draining []string
		var reason *probe.ProxyMismatch
		for _, e := range u.endpoints {
			err := s.host.Endpoints[e.key]
			if err == nil {
				continue
			}
			mismatch, isMismatch := errors.AsType[*probe.ProxyMismatch](err)
			_, drains := errors.AsType[balancer.Draining](err)
			switch {
			case isMismatch:
				mismatching = append(mismatching, e.address)
				reason = mismatch
			case drains:
				draining = append(draining, fmt.Sprintf("%s  %v", e.address, err))
			default:
				failed = append(failed, fmt.Sprintf("%s  %s%s", e.address, survey.Cause(err), s.host.otherProgramSuffix(e)))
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
				f.Why = u.outageEffect()
			}
			out = append(out, f)
		}
		out = append(out, failingChecks(u, s.host)...)
		if mismatching != nil {
			out = append(out, proxyMismatchFinding(u, mismatching, reason))
		}
		if draining != nil {
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("upstream %s: %d of %s reported that no new clients should be sent",
					u.name, len(draining), numtext.Count(len(u.endpoints), "endpoint")),
				Details: draining,
			})
		}
	}
	return out
}

// outageEffect says what happens if no endpoint can be used.
func (u upstream) outageEffect() string {
	switch {
	case slices.Contains(u.protocols, "grpc"):
		return "No gRPC call would reach a server."
	case slices.Contains(u.protocols, "http"):
		return "Every request would fail."
	}
	return "Every client would be refused."
}

// otherProgramSuffix returns "; PROGRAM listens there" if a program other than EMQX has the port of an endpoint on this host, or else "".
func (h *Host) otherProgramSuffix(e endpoint) string {
	if !e.isLocal(h) {
		return ""
	}
	ip := e.addresses(h)[0]
	socket, found := h.listeningSocket(e.port, ip)
	if !found || !receives(ip, socket) || h.ownedByEMQX(socket) {
		return ""
	}
	return "; " + h.describeOwner(socket) + " listens there"
}

func proxyMismatchFinding(u upstream, addresses []string, reason *probe.ProxyMismatch) Finding {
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
