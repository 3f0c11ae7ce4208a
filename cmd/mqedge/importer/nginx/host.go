package nginx

import (
	"cmp"
	"net"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// proxyHost returns the values of $proxy_host and $proxy_port. The host is what the location passes to, even if that is the name of an
// upstream, and lacks the default port.
func (r webRoute) proxyHost() (host, port string) {
	host, port = r.target.name, "80"
	if r.secure {
		port = "443"
	}
	if _, own, err := net.SplitHostPort(host); err == nil && own != port {
		return host, own
	}
	return strings.TrimSuffix(host, ":"+port), port
}

// expand replaces the variables in the value of a header that are constant in a location, or have another name in mqedge.
func (r webRoute) expand(value string) string {
	host, port := r.proxyHost()
	known := map[string]string{"proxy_host": host, "proxy_port": port, "proxy_protocol_addr": "$remote_addr"}
	if names := serverOf(r.location).named("server_name"); len(names) > 0 && len(names[0].args) > 0 && convert.IsHost(names[0].args[0]) {
		known["server_name"] = strings.ToLower(names[0].args[0])
	}
	return anyVariable.ReplaceAllStringFunc(value, func(v string) string { return cmp.Or(known[variable(v)], v) })
}

// host returns the Host that nginx sends, and the directive that decides it. setter is proxy_set_header or grpc_set_header.
func (r webRoute) host(setter string) (string, *directive) {
	for _, d := range r.location.inherited(setter) { // As in nginx, a block that sets any header inherits none, not even Host.
		if len(d.args) == 2 && strings.EqualFold(d.args[0], "Host") {
			return r.expand(d.args[1]), d
		}
	}
	host, _ := r.proxyHost()
	return host, r.pass
}

// hostHeader returns the value for Host in request_headers, or "" if the client's is passed on.
func (im *importer) hostHeader(r webRoute) string {
	host, d := r.host("proxy_set_header")
	switch {
	case variable(host) == "http_host":
		return ""
	case configs.CheckRequestHeader("Host", host) != nil:
		im.noteStricter(d, "mqedge cannot send %s as Host, so endpoints get the client's: if they need a certain name, set Host in request_headers",
			convert.Quote(host))
		return ""
	}
	return host
}

// authority returns the authority setting of a gRPC upstream, or "" if nginx sends what mqedge does by default.
func (im *importer) authority(r webRoute, u *configs.Upstream) string {
	host, d := r.host("grpc_set_header")
	switch _, valid := convert.Address(withPort(host, r.secure)); {
	case !valid || strings.Contains(host, "$"):
		im.noteStricter(d, "%s", convert.OwnAuthority)
		return ""
	case u.TLS == nil && len(u.Endpoints) == 1 && u.Endpoints[0].Address == host:
		return ""
	}
	return host
}
