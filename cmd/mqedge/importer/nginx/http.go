package nginx

import (
	"path"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// http imports what EMQX uses of an http block. The rest needs an HTTP server.
func (im *importer) http(http *directive) {
	im.readUpstreams(http)
	im.readVariables(http)
	im.replaceConstants(http)
	im.readSites(http)
	for _, server := range http.named("server") {
		if !im.redirects(server) {
			im.forwards(server)
		}
	}
	// The block needs no note of its own, because the note of each server that is left out says to keep nginx for it.
	for _, server := range http.named("server") {
		im.noteStatusPages(server)
		if s := im.sites[server]; s.left {
			im.leaveOut(s)
		}
	}
}

// locations returns the locations of a block, including nested ones.
func locations(d *directive) []*directive {
	var found []*directive
	for _, child := range d.block {
		if child.name == "location" {
			found = append(append(found, child), locations(child)...)
		}
	}
	return found
}

// webTarget returns the target of a proxy_pass or grpc_pass and whether it uses TLS, or nil and the reason why it cannot be imported.
func (im *importer) webTarget(pass *directive) (t *target, secure bool, why string) {
	scheme, to, found := strings.Cut(pass.args[0], "://")
	if !found {
		scheme, to = "", scheme
	}
	secure = strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "grpcs")
	to, _ = splitURI(to)
	if im.blocks[to] == nil && !strings.Contains(to, "$") && !strings.HasPrefix(to, "unix:") {
		to = withPort(to, secure)
	}
	t, why = im.targetOf(pass, to)
	return t, secure, why
}

// withPort adds nginx's default port to a host without one.
func withPort(host string, secure bool) string {
	if _, ok := convert.Address(host); ok {
		return host
	}
	if secure {
		return host + ":443"
	}
	return host + ":80"
}

// useWeb returns the name of the upstream for a location with proxy_pass.
func (im *importer) useWeb(r webRoute, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{"": im.Origin(r.target.from.place())}
	t, s := r.target, r.location
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	u.ConnectTimeout, _ = im.duration(s, "proxy_connect_timeout", u.ConnectTimeout)
	if l.Protocol == "http" {
		u.ResponseTimeout = im.orDefault(s, "proxy_read_timeout", time.Minute, ".response_timeout", comments)
	}
	u.Tries = im.tries(s, "proxy_next_upstream", comments)
	u.SourceAddresses = im.source(s, "proxy_bind")
	u.TCP.KeepAlive = im.probes(s, "proxy_socket_keepalive", u.TCP.KeepAlive)
	if r.secure {
		u.TLS = im.upstreamTLS(s, r.pass, "proxy_ssl", t)
	}
	return im.upstreamFor(s, t, &u, comments, l)
}

// isRoot reports whether a location is for all paths without their own location.
func isRoot(location *directive) bool {
	return len(location.args) > 0 && path.Clean(location.args[len(location.args)-1]) == "/"
}

// noteStatusPages adds a note for each status page of a server that has a password or access rules.
func (im *importer) noteStatusPages(server *directive) {
	for _, l := range locations(server) {
		shows := has(l, "stub_status") || has(l, "api") || has(l, "vhost_traffic_status_display")
		protected := l.inherited("auth_basic") != nil || l.inherited("auth_request") != nil || l.inherited("deny") != nil
		if shows && protected {
			im.note(l, convert.ProtectedPage)
		}
	}
}
