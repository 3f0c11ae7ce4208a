package nginx

import (
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// aboutHooks returns a text which shows that calls are those of EMQX's ExHook, or "".
func aboutHooks(r webRoute) string {
	server, location, t := serverOf(r.location), r.location, r.target
	texts := append([]string{r.pass.args[0], t.name}, location.args...)
	for _, name := range server.block {
		if name.name == "server_name" {
			texts = append(texts, name.args...)
		}
	}
	for _, d := range []*directive{location, server, t.from} {
		texts = append(texts, d.comments...)
	}
	for _, text := range texts {
		if convert.NamesExHook(text) {
			return text
		}
	}
	return ""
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
			im.note(d, "skipped, because a call only times out at the deadline that its caller sends (grpc-timeout)")
		}
		u.Tries = tries
	}
	return im.upstreamFor(t, &u, comments, l)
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
