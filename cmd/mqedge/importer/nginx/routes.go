package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

const refusedByNginx = "nginx refuses these clients"

// destination is where a server sends the clients that meet some conditions.
type destination struct {
	choice
	target *target // nil: they are refused
}

// destinations returns where a server leads, in the order of routes. The last one is for all clients that take no other. If there is none, why
// says why the server cannot be imported.
func (im *importer) destinations(server *directive, in inputs) (all []destination, why string) {
	if !has(server, "proxy_pass") {
		return nil, "it has no proxy_pass"
	}
	pass := im.one(server, "proxy_pass")
	if pass == nil {
		return nil, "its proxy_pass has no address"
	}
	left := maxChoices
	choices, why := im.choices(pass.args[0], pass, in, &left)
	if why != "" {
		return nil, why
	}
	var failed []destination
	var reasons []string
	found := false
	for _, c := range choices {
		d, why := destination{choice: c}, refusedByNginx
		if c.to != "" {
			if d.target, why = im.targetOf(c.from, c.to); d.target != nil && !d.target.known && c.from != pass {
				d.target.label = hostOf(c.from.name)
			}
		}
		if c.to == "" && !convert.Unconditional(c.conditions) {
			d.conditions.Refuse = true
			all = append(all, d)
			continue
		}
		if d.target == nil {
			failed, reasons = append(failed, d), append(reasons, why)
		}
		// Without a route of their own, the clients of an address that is left out would get to another one.
		d.conditions.Refuse = d.target == nil && !convert.Unconditional(c.conditions)
		all = append(all, d)
		found = found || d.target != nil
	}
	if !found {
		return nil, append(reasons, refusedByNginx)[0]
	}
	im.noteInexact(choices)
	for i, d := range failed {
		switch {
		case !convert.Unconditional(d.conditions):
			im.noteStricter(d.from, "left out, because %s; its clients are refused", reasons[i])
		case d.port != 0:
			im.noteStricter(d.from, "left out, because %s; this port gets no listener", reasons[i])
		case d.to != "":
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

// forPort returns the destinations of a listener with this port. Those after one for all clients are for nobody.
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

// lead writes the routes and the upstream of a listener.
func (im *importer) lead(s *directive, to []destination, l *configs.Listener) {
	var routes []destination
	var rest *target
	for _, d := range to {
		switch key := convert.Lacking(d.conditions, l); {
		case convert.Unconditional(d.conditions):
			rest = d.target
		case key != "" && key != "sni" && im.on(s, "mqtt_preread", false):
			im.noteLooser(d.from, "with protocol %s, mqedge does not read the %s, so these clients are routed like all others", l.Protocol, key)
		case key != "":
			im.note(d.from, "skipped, because clients of %s have no %s that mqedge or nginx could read, so this entry never matches",
				l.Bind[0], key)
		default:
			routes = append(routes, d)
			l.Routes = append(l.Routes, d.conditions)
		}
	}
	if l.ReadsServerNames() && !im.on(s, "ssl_preread", false) {
		im.noteLooser(s.named("proxy_pass")[0], "without ssl_preread, nginx sends all clients to the default, but mqedge reads server names, "+
			"so clients can reach the other upstreams; if the main file turns ssl_preread on, import that file")
	}
	for i, d := range routes { // when it is known whether they depend on server names
		if d.target != nil {
			l.Routes[i].Upstream = im.use(s, d.target, l)
		}
	}
	if rest == nil {
		return
	}
	l.Upstream = im.use(s, rest, l)
	for n := len(l.Routes) - 1; n >= 0 && l.Routes[n].Upstream == l.Upstream; n-- {
		l.Routes = slices.Delete(l.Routes, n, n+1)
	}
	if len(l.Routes) == 0 {
		l.Routes = nil
	}
}
