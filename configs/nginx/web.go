package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// webRoute is a location that passes requests on.
type webRoute struct {
	location, pass *directive
	paths          []string // none: all
	target         *target
	secure         bool // TLS to the endpoints
	mqtt           bool // over WebSocket
	rewrites       bool // endpoints get another path
	expression     bool

	redirects, refuses bool    // in place of target
	access             *access // nil: that of the server
}

// redirects imports a server that only sends its clients to https, and reports whether it is one.
func (im *importer) redirects(server *directive) bool {
	if s := im.sites[server]; !s.redirects || slices.ContainsFunc(im.company(server), func(s *site) bool { return !s.redirects }) {
		return false
	}
	kinds := im.listens(server)
	if !has(server, "listen") {
		kinds = im.addresses(server)
	}
	for i := range kinds { // often each name has a server that redirects
		kinds[i].binds = slices.DeleteFunc(kinds[i].binds, func(address string) bool {
			again := im.redirecting[address]
			im.redirecting[address] = true
			return again
		})
	}
	for len(kinds) > 0 {
		var kind []listen
		kind, kinds = sameKind(kinds)
		l, comments := configs.DefaultListener(), map[string]string{"": im.Origin(kind[0].from.place())}
		l.Protocol, l.Redirect = "http", "https"
		if l.Bind = im.claim(kind); l.Bind == nil {
			continue
		}
		if why := im.access(server, kind[0], &l, comments); why != "" {
			im.add(kind[0].from, "left out, as %s", why)
			continue
		}
		l.TCP = kind[0].tcp(comments)
		im.AddListener(&l, comments)
		im.carriedHTTP = true
	}
	im.settleRedirect(server)
	return true
}

// settleRedirect marks the directives of a server that only redirects as used.
func (im *importer) settleRedirect(server *directive) {
	d := toHTTPS(server)
	d.used = true
	if !d.keepsURL() {
		im.add(d, "mqedge keeps the host and the path that a client asks for, and removes the port: %s is not carried over", convert.Shown(d.args[len(d.args)-1]))
	}
	for _, location := range locations(server) {
		if location.used = true; !slices.Contains(location.block, d) {
			im.skip(location, "mqedge serves no files: its requests are redirected, too; if certificates are renewed by them, that fails now: set tls.acme, or let certbot use DNS")
		}
	}
	redirect := d
	for _, d := range server.block {
		if slices.Contains(d.block, redirect) || d.name == "return" { // nobody gets to another one
			d.used = true
		}
	}
	im.settleWeb(server)
}

// keepsURL reports whether a return only changes the scheme.
func (d *directive) keepsURL() bool {
	to := d.args[len(d.args)-1]
	return slices.ContainsFunc([]string{"host", "server_name", "http_host"}, func(v string) bool { return strings.HasPrefix(to, "https://$"+v+"$") })
}

// toHTTPS returns the directive by which a server redirects all requests to https, or nil. Files for the renewal of certificates do not count.
func toHTTPS(server *directive) *directive {
	var found *directive
	blocks := append(locations(server), server)
	for _, d := range server.named("if") { // as certbot writes it, with one for each name
		if len(d.args) > 0 && (d.args[0] == "$host" || d.args[0] == "$scheme") {
			blocks = append(blocks, d)
		}
	}
	for _, block := range blocks {
		for _, d := range block.block {
			if d.name == "return" && len(d.args) > 0 && strings.HasPrefix(d.args[len(d.args)-1], "https://") && (block.name != "location" || isRoot(block)) {
				found = d
			}
		}
		if has(block, "proxy_pass") || has(block, "grpc_pass") || has(block, "fastcgi_pass") {
			return nil
		}
	}
	for _, location := range locations(server) {
		if !has(location, "return") && !strings.Contains(strings.Join(location.args, " "), "/.well-known") {
			return nil
		}
	}
	return found
}

// settleWeb marks what mqedge always does as used.
func (im *importer) settleWeb(block *directive) {
	for _, d := range block.block {
		d.used = d.used || slices.Contains(ofUpgrades(), d.name) || slices.Contains(ofForwarding(), d.name)
	}
}

// ofForwarding returns directives of HTTP that change nothing for clients, or whose effect mqedge always has.
func ofForwarding() []string {
	return []string{
		"client_max_body_size", "client_body_buffer_size", "proxy_buffers", "proxy_buffer_size", "proxy_busy_buffers_size", "proxy_max_temp_file_size", "gzip",
		"proxy_pass_request_headers", "proxy_pass_request_body", "proxy_connect_timeout", "proxy_read_timeout", "access_log", "error_log", "charset", "index",
		"gzip_types", "gzip_vary", "gzip_proxied", "gzip_min_length", "gzip_comp_level", "gzip_disable", "gzip_buffers", "gzip_http_version", "keepalive_requests", "send_timeout",
		"client_body_timeout", "proxy_headers_hash_max_size", "proxy_headers_hash_bucket_size", "proxy_ignore_client_abort", "tcp_nodelay", "tcp_nopush", "sendfile", "server_tokens",
		"log_not_found", "large_client_header_buffers", "proxy_pass_header",
	}
}

// isMQTT reports whether a location is for MQTT over WebSocket. Names of upstreams are not enough, since a broker's dashboard has them, too.
func (r *webRoute) isMQTT() bool {
	if !upgrades(r.location) {
		return false
	}
	addresses := r.target.addresses()
	if isDashboard(addresses) {
		return false
	}
	if strings.Contains(strings.ToLower(strings.Join(r.location.args, " ")), "mqtt") {
		return true
	}
	ports := convert.Ports(addresses)
	byPort, _ := convert.Stream{Behind: ports, HTTP: true, WebSocket: true}.Protocol()
	byName, _ := convert.Stream{Behind: ports, Names: append(addresses, r.target.name), HTTP: true}.Protocol()
	return byPort == "mqtt_ws" || byName == "mqtt_ws"
}

// isDashboard reports whether a port is that of EMQX's dashboard, which often has a broker's name.
func isDashboard(addresses []string) bool {
	return slices.ContainsFunc(convert.Ports(addresses), func(port int) bool { return port == 18083 || port == 18084 })
}

// withoutFolders adds routes for what is below the path of a location with =, since a path of mqedge stands for a folder.
func withoutFolders(routes []webRoute) []webRoute {
	var all []webRoute
	for i, r := range routes {
		if r.location.args[0] == "=" && !r.refuses {
			below := r.paths[0] + "/"
			for _, other := range routes[i+1:] {
				if !other.expression && other.location.args[0] != "=" && (other.paths == nil || strings.HasPrefix(below, strings.TrimSuffix(other.paths[0], "*"))) {
					other.paths = []string{below + "*"}
					all = append(all, other)
					break
				}
			}
		}
		all = append(all, r)
	}
	return all
}

// forFailures reports whether an error_page is only for answers of nginx itself when no endpoint has one.
func forFailures(d *directive) bool {
	for _, status := range d.args[:max(0, len(d.args)-1)] {
		if n, ok := convert.Number(status); !ok || n < 500 {
			return false
		}
	}
	return len(d.args) > 1
}

// isErrorPage reports whether a location is only for the pages of such answers.
func isErrorPage(location *directive) bool {
	return slices.ContainsFunc(location.inherited("error_page"), func(d *directive) bool {
		return forFailures(d) && d.args[len(d.args)-1] == location.args[len(location.args)-1]
	}) && !has(location, "proxy_pass")
}

// changesRequests reports whether nginx does more with the requests of a block than to pass them on.
func changesRequests(d *directive) bool {
	if d.name == "error_page" {
		return !forFailures(d)
	}
	return slices.Contains([]string{"root", "alias", "return", "rewrite", "if", "try_files", "satisfy", "limit_except"}, d.name) ||
		slices.ContainsFunc([]string{"auth_", "sub_filter", "js_", "content_by_", "access_by_", "rewrite_by_"}, func(start string) bool { return strings.HasPrefix(d.name, start) })
}

// noteHeaders adds notes about the fields that endpoints and clients do not get any more. mqedge writes those about the client by itself.
func (im *importer) noteHeaders(location *directive) {
	for _, d := range location.inherited("add_header") {
		if len(d.args) > 0 {
			im.add(d, "mqedge adds no fields to answers: clients get %s only if the application sends it", convert.Shown(d.args[0]))
		}
	}
	for _, d := range location.inherited("proxy_hide_header") {
		im.add(d, "mqedge removes no fields from answers: clients get %s, too", convert.Shown(strings.Join(d.args, " ")))
	}
	for _, d := range location.inherited("proxy_set_header") {
		if len(d.args) != 2 {
			continue
		}
		switch name := strings.ToLower(d.args[0]); {
		case name == "upgrade" || name == "connection" || name == "x-real-ip" || strings.HasPrefix(name, "x-forwarded-"):
		case name == "host" && (d.args[1] == "$host" || strings.HasPrefix(d.args[1], "$http_host") || strings.HasPrefix(d.args[1], "$host:")):
		case name == "host":
			im.add(d, "mqedge passes on the host that clients ask for, not %s", convert.Shown(d.args[1]))
		default:
			im.add(d, "mqedge adds no fields to requests: endpoints do not get %s", convert.Shown(d.args[0]))
		}
	}
}
