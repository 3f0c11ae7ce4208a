package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// exHookEvidence returns a name, path or comment which suggests that a gRPC location serves EMQX's ExHook, or "".
func exHookEvidence(r webRoute) string {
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
		if exHookEvidence(r) != "" {
			found = append(found, location)
		}
	}
	return found
}

// addGRPCRoutes adds the gRPC routes of some sites to a listener that already has the routes for their other requests.
func (im *importer) addGRPCRoutes(sites []*listenerSite, byFamily families, l *configs.Listener) {
	grpcListener := *l
	grpcListener.Protocol, grpcListener.Routes, grpcListener.RequestHeaders = "grpc", nil, nil
	im.writeRoutes(refusingAllBut(sites, func(r webRoute) bool { return r.isGRPC }), byFamily, &grpcListener)
	convert.AddCalls(l, &grpcListener)
	for _, s := range sites {
		if s.hasGRPC && !s.refused {
			im.noteStricter(s.server, "%s", convert.SharedWithCalls)
		}
	}
}

// refusingAllBut returns copies of sites in which each route refuses its requests, unless keep returns true for it.
func refusingAllBut(sites []*listenerSite, keep func(webRoute) bool) (copies []*listenerSite) {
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

// addGRPCUpstream adds the upstream for a location with grpc_pass, unless an equal one exists, and returns its name.
func (im *importer) addGRPCUpstream(r webRoute, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{sectionComment: im.Origin(r.target.from.place())}
	t, location := r.target, r.location
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	u.ConnectTimeout, _ = im.duration(location, "grpc_connect_timeout", u.ConnectTimeout)
	if r.secure {
		u.TLS = im.upstreamTLS(location, r.pass, "grpc_ssl", t)
	}
	u.SourceAddresses = im.source(location, "grpc_bind")
	u.TCP.KeepAlive = im.probes(location, "grpc_socket_keepalive", u.TCP.KeepAlive)
	tries := im.tries(location, "grpc_next_upstream", comments)
	u.Authority = im.authority(r, &u)
	if hooks := exHookEvidence(r); hooks != "" {
		im.note(r.pass, "imported with exhook: {}, because %q suggests EMQX's hooks; remove that key if this is another gRPC service",
			strings.TrimSpace(hooks))
		im.configureExHook(location, &u, tries, comments)
	} else {
		im.note(r.pass, "imported as a generic gRPC service; if these calls are EMQX's hooks, add exhook: {} to the upstream")
		if d := im.soleDirective(location, "grpc_read_timeout"); d != nil {
			im.note(d, "%s", convert.NoCallTimeout)
		}
		u.Tries = tries
	}
	return im.upstreamFor(location, t, &u, comments, l)
}

// configureExHook sets what is specific to an upstream for EMQX's hooks. If tries is 0 (unlimited), exhook.retries keeps its default.
func (im *importer) configureExHook(location *directive, u *configs.Upstream, tries int, comments map[string]string) {
	x := configs.DefaultExHook()
	if tries > 0 {
		const maxExHookRetries = 10
		x.Retries = min(tries-1, maxExHookRetries)
	}
	delete(comments, ".tries")
	if limit, d := im.duration(location, "grpc_read_timeout", 0); d != nil {
		x.Timeout = limit
		comments[".exhook.timeout"] = im.Origin(d.place())
	}
	u.ExHook = &x
}
