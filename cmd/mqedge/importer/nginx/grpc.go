package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// aboutHooks returns a text which shows that calls are those of EMQX's ExHook, or "".
func aboutHooks(r webRoute) string {
	server, location := serverOf(r.location), r.location
	texts, commented := []string{r.pass.args[0]}, []*directive{location, server}
	if t := r.target; t != nil {
		texts, commented = append(texts, t.name), append(commented, t.from)
	}
	texts = append(texts, location.args...)
	for _, name := range server.block {
		if name.name == "server_name" {
			texts = append(texts, name.args...)
		}
	}
	for _, d := range commented {
		texts = append(texts, d.comments...)
	}
	for _, text := range texts {
		if convert.NamesExHook(text) {
			return text
		}
	}
	return ""
}

// hookLocations returns the locations of a site that pass on EMQX's hooks, including those that cannot be imported.
func (s *site) hookLocations() (found []*directive) {
	for _, location := range locations(s.server) {
		pass := location.named("grpc_pass")
		if len(pass) == 0 || len(pass[0].args) == 0 || has(location, "return") || refusesAll(location) {
			continue
		}
		r := webRoute{location: location, pass: pass[0]}
		if i := slices.IndexFunc(s.routes, func(r webRoute) bool { return r.location == location && r.pass != nil }); i >= 0 {
			r = s.routes[i]
		}
		if aboutHooks(r) != "" {
			found = append(found, location)
		}
	}
	return found
}

// leadCalls adds the calls of some sites to a listener that already has the routes for their other requests.
func (im *importer) leadCalls(sites []*member, apart families, l *configs.Listener) {
	calls := *l
	calls.Protocol, calls.Routes, calls.RequestHeaders = "grpc", nil, nil
	im.writeRoutes(refusingAllBut(sites, func(r webRoute) bool { return r.calls }), apart, &calls)
	convert.AddCalls(l, &calls)
	for _, s := range sites {
		if s.calls && !s.refused {
			im.noteStricter(s.server, "%s", convert.SharedWithCalls)
		}
	}
}

// refusingAllBut returns copies of sites whose locations refuse their requests, except for those that are kept.
func refusingAllBut(sites []*member, keep func(webRoute) bool) (copies []*member) {
	for _, s := range sites {
		c := *s
		c.routes = slices.Clone(s.routes)
		for i, r := range c.routes {
			if !keep(r) {
				c.routes[i] = webRoute{location: r.location, paths: r.paths, exact: r.exact, refuses: true}
			}
		}
		c.refused = c.refused || !slices.ContainsFunc(c.routes, func(r webRoute) bool { return !r.refuses })
		copies = append(copies, &c)
	}
	return copies
}

// useCalls returns the name of the upstream for the target of a location.
func (im *importer) useCalls(c webRoute, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{"": im.Origin(c.target.from.place())}
	t, s := c.target, c.location
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	u.ConnectTimeout, _ = im.duration(s, "grpc_connect_timeout", u.ConnectTimeout)
	if c.secure {
		u.TLS = im.upstreamTLS(s, c.pass, "grpc_ssl", t)
	}
	u.SourceAddresses = im.source(s, "grpc_bind")
	u.TCP.KeepAlive = im.probes(s, "grpc_socket_keepalive", u.TCP.KeepAlive)
	tries := im.tries(s, "grpc_next_upstream", comments)
	u.Authority = im.authority(c, &u)
	if hooks := aboutHooks(c); hooks != "" {
		im.note(c.pass, "imported with exhook: {}, because %q suggests EMQX's hooks; remove that key if this is another gRPC service",
			strings.TrimSpace(hooks))
		im.useHooks(s, &u, tries, comments)
	} else {
		im.note(c.pass, "imported as a generic gRPC service; if these calls are EMQX's hooks, add exhook: {} to the upstream")
		if d := im.one(s, "grpc_read_timeout"); d != nil {
			im.note(d, "%s", convert.NoCallTimeout)
		}
		u.Tries = tries
	}
	return im.upstreamFor(s, t, &u, comments, l)
}

// useHooks sets what is specific to an upstream for EMQX's hooks.
func (im *importer) useHooks(s *directive, u *configs.Upstream, tries int, comments map[string]string) {
	x := configs.DefaultExHook()
	if tries > 0 {
		x.Retries = min(tries-1, 10)
	}
	delete(comments, ".tries")
	if limit, d := im.duration(s, "grpc_read_timeout", 0); d != nil {
		x.Timeout = limit
		comments[".exhook.timeout"] = im.Origin(d.place())
	}
	u.ExHook = &x
}
