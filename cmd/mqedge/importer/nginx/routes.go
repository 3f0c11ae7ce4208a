package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

const refusedByNginx = "nginx refuses these clients"

// destination is where a server sends some clients. Its choice is one possible value of proxy_pass, such as a map entry, with the
// conditions and listening port (0 for any) that select it.
type destination struct {
	choice
	target *target // nil means that the clients are refused.
}

// destinations returns the destinations of a stream server's proxy_pass, in the order of routes. The last one is the default. If no
// destination can be imported, it returns nil and the reason.
func (im *importer) destinations(server *directive, vars availableVars) (all []destination, why string) {
	if !has(server, "proxy_pass") {
		return nil, "it has no proxy_pass"
	}
	pass := im.soleDirective(server, "proxy_pass")
	if pass == nil {
		return nil, "its proxy_pass has no address"
	}
	budget := maxChoices
	choices, why := im.choices(pass.args[0], pass, vars, &budget)
	if why != "" {
		return nil, why
	}
	var failed []destination // Those that cannot be imported, and a default that refuses.
	var reasons []string
	anyImported := false
	for _, c := range choices {
		d, reason := destination{choice: c}, refusedByNginx
		nginxRefuses := c.value == ""
		if !nginxRefuses {
			d.target, reason = im.targetOf(c.from, c.value)
			isAddressInEntry := d.target != nil && !d.target.isUpstreamBlock && c.from != pass
			if isAddressInEntry { // Name its upstream after the key of the map entry.
				d.target.label = hostOf(c.from.name)
			}
		}
		needsRoute := !convert.Unconditional(c.conditions)
		isIntendedRefusal := nginxRefuses && needsRoute
		if d.target == nil && !isIntendedRefusal {
			failed, reasons = append(failed, d), append(reasons, reason)
		}
		// A route without a target must refuse, or its clients would fall through to a later route.
		d.conditions.Refuse = d.target == nil && needsRoute
		all = append(all, d)
		anyImported = anyImported || d.target != nil
	}
	if !anyImported {
		return nil, append(reasons, refusedByNginx)[0]
	}
	im.noteInexact(choices)
	for i, d := range failed {
		switch {
		case !convert.Unconditional(d.conditions):
			im.noteStricter(d.from, "left out, because %s; its clients are refused", reasons[i])
		case d.port != 0:
			im.noteStricter(d.from, "left out, because %s; this port gets no listener", reasons[i])
		case d.value != "":
			im.noteStricter(d.from, "left out, because %s; clients that match no route are refused", reasons[i])
		}
	}
	return all, ""
}

// hostOf returns the host name in the key of a map, or "".
func hostOf(key string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(key, "*"), ".")
	if name == "default" || !convert.IsHost(name) || strings.Trim(name, "0123456789.") == "" {
		return ""
	}
	return name
}

// forPort returns the destinations of a listener with this port. It drops the unreachable ones after an unconditional destination.
func forPort(all []destination, port int) []destination {
	var here []destination
	for _, d := range all {
		if d.port != 0 && d.port != port {
			continue
		}
		here = append(here, d)
		if convert.Unconditional(d.conditions) {
			break
		}
	}
	return here
}

// setRoutes sets the routes and the default upstream of a listener for the stream server s.
func (im *importer) setRoutes(s *directive, to []destination, l *configs.Listener) {
	var routes []destination
	var defaultTarget *target
	for _, d := range to {
		unreadableKey := convert.Lacking(d.conditions, l) // A condition that l cannot test, such as client_id with protocol tcp.
		isCONNECTField := unreadableKey != "" && unreadableKey != "sni"
		switch {
		case convert.Unconditional(d.conditions):
			defaultTarget = d.target
		case isCONNECTField && im.flagOn(s, "mqtt_preread", false): // nginx can read it.
			im.noteLooser(d.from, "with protocol %s, mqedge does not read the %s, so these clients are routed like all others",
				l.Protocol, unreadableKey)
		case unreadableKey != "":
			im.note(d.from, "skipped, because clients of %s have no %s that mqedge or nginx could read, so this entry never matches",
				l.Bind[0], unreadableKey)
		default:
			routes = append(routes, d)
			l.Routes = append(l.Routes, d.conditions)
		}
	}
	if l.ReadsServerNames() && !im.flagOn(s, "ssl_preread", false) {
		im.noteLooser(s.named("proxy_pass")[0], "without ssl_preread, nginx sends all clients to the default, but mqedge reads server names, "+
			"so clients can reach the other upstreams; if the main file turns ssl_preread on, import that file")
	}
	for i, d := range routes { // The upstreams depend on whether any route reads server names, so l.Routes must be complete first.
		if d.target != nil {
			l.Routes[i].Upstream = im.addStreamUpstream(s, d.target, l)
		}
	}
	if defaultTarget == nil {
		return
	}
	l.Upstream = im.addStreamUpstream(s, defaultTarget, l)
	// Trailing routes to the default upstream are redundant.
	for n := len(l.Routes) - 1; n >= 0 && l.Routes[n].Upstream == l.Upstream; n-- {
		l.Routes = slices.Delete(l.Routes, n, n+1)
	}
	if len(l.Routes) == 0 {
		l.Routes = nil
	}
}
