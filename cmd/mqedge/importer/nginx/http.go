package nginx

import (
	"path"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// http imports the servers of an http block that only proxy, redirect or refuse requests. A server for MQTT or gRPC is imported even if
// parts of it are lost. The others are left out, and stay in nginx.
func (im *importer) http(http *directive) {
	im.readUpstreams(http)
	im.readVariables(http)
	im.replaceConstants(http)
	im.readSites(http)
	for _, server := range http.named("server") {
		if !im.importIfRedirectOnly(server) {
			im.importSite(server)
		}
	}
	// The block needs no note of its own, because the note of each server that is left out says to keep nginx for it.
	for _, server := range http.named("server") {
		im.noteStatusPages(server)
		if s := im.sites[server]; s.staysInNginx {
			im.noteLeftOut(s)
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
	if im.upstreamBlocks[to] == nil && !strings.Contains(to, "$") && !strings.HasPrefix(to, "unix:") {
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

// addHTTPUpstream adds the upstream for a location with proxy_pass, unless an equal one exists, and returns its name.
func (im *importer) addHTTPUpstream(r webRoute, l *configs.Listener) string {
	u, comments := configs.DefaultUpstream(), map[string]string{sectionComment: im.Origin(r.target.from.place())}
	t, location := r.target, r.location
	u.DNS = t.dns
	u.Endpoints, u.Health.Passive = t.endpoints, t.passive
	u.ConnectTimeout, _ = im.duration(location, "proxy_connect_timeout", u.ConnectTimeout)
	if l.Protocol == "http" {
		u.ResponseTimeout = im.orDefault(location, "proxy_read_timeout", time.Minute, ".response_timeout", comments)
	}
	if version := location.inherited("proxy_http_version"); version != nil && version[0].is("2") {
		im.noteStricter(version[0], "mqedge sends only gRPC calls over HTTP/2, so the endpoints must also accept HTTP/1.1")
	}
	u.Tries = im.tries(location, "proxy_next_upstream", comments)
	u.SourceAddresses = im.source(location, "proxy_bind")
	u.TCP.KeepAlive = im.probes(location, "proxy_socket_keepalive", u.TCP.KeepAlive)
	if r.secure {
		u.TLS = im.upstreamTLS(location, r.pass, "proxy_ssl", t)
	}
	return im.upstreamFor(location, t, &u, comments, l)
}

// isRoot reports whether a location's path is /. It ignores the modifier, so "location = /" counts too.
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
