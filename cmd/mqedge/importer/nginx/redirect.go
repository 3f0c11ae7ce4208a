package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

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
	im.Server(func() {
		for _, kind := range convert.Kinds(kinds, sameKind) {
			im.redirectListener(server, kind)
		}
		im.audit(server, nil)
	})
	im.noteRedirect(server)
	return true
}

func (im *importer) redirectListener(server *directive, kind []listen) {
	l, comments := configs.DefaultListener(), map[string]string{"": im.Origin(kind[0].from.place())}
	l.Protocol, l.Redirect = "http", "https"
	l.RedirectPort = toHTTPS(server).redirectPort()
	for _, other := range im.company(server) {
		im.compareRedirect(toHTTPS(other.server), &l)
	}
	if l.Bind = im.claim(kind); l.Bind == nil {
		return
	}
	if why := im.access(server, kind[0], &l, comments); why != "" {
		im.noteStricter(kind[0].from, "left out, because %s", why)
		return
	}
	l.TCP.SetKeepAlive(kind[0].keepalive)
	im.AddListener(&l, comments)
}

// noteRedirect adds the notes about a server that only redirects.
func (im *importer) noteRedirect(server *directive) {
	d := toHTTPS(server)
	if !d.keepsURL() {
		im.lost(d, "this redirect target",
			"the redirect target %s is not imported: mqedge redirects to the host and path of the request",
			convert.Quote(d.args[len(d.args)-1]))
	}
	for _, location := range locations(server) {
		if !slices.Contains(location.block, d) {
			im.noteStricter(location, "mqedge serves no files, so requests for this location are redirected too; if it serves ACME "+
				"challenges, certificate renewal will fail: keep nginx for this port, and remove mqedge's listener for it")
		}
	}
}

// keepsURL reports whether a return only changes the scheme and the port.
func (d *directive) keepsURL() bool {
	to := targetPort.ReplaceAllString(d.args[len(d.args)-1], "$1")
	return slices.ContainsFunc([]string{"host", "server_name", "http_host"}, func(v string) bool { return strings.HasPrefix(to, "https://$"+v+"$") })
}

// namesOwnHost reports whether a return is like one that keeps the URL, but spells out the host. That is the same if the server has no other name.
func (d *directive) namesOwnHost() bool {
	for _, names := range serverOf(d).named("server_name") {
		if len(names.args) == 1 && targetPort.ReplaceAllString(d.args[len(d.args)-1], "$1") == "https://"+names.args[0]+"$request_uri" {
			return true
		}
	}
	return false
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

// targetPort matches the scheme and host of a redirect, and its port.
var targetPort = regexp.MustCompile(`^(https://[^/:]+):(\d+)`)

// redirectPort returns the port in the target of a return, or 0 for the default port of https.
func (d *directive) redirectPort() int {
	match := targetPort.FindStringSubmatch(d.args[len(d.args)-1])
	if match == nil {
		return 0
	}
	const maxPort = 65535
	if port, ok := convert.Number(match[2]); ok && port != 443 && port <= maxPort {
		return port
	}
	return 0
}

// keepRedirectPort gives a listener the port of its first route that redirects. It must be called before the route is added.
func (im *importer) keepRedirectPort(block *directive, l *configs.Listener) {
	var d *directive
	if block.name == "server" {
		d = toHTTPS(block)
	} else {
		d = block.named("return")[0]
	}
	if !slices.ContainsFunc(l.Routes, func(r configs.Route) bool { return r.Redirect != "" }) {
		l.RedirectPort = d.redirectPort()
	}
	im.compareRedirect(d, l)
}

// compareRedirect adds a note if a return names another port than the redirects of its listener.
func (im *importer) compareRedirect(d *directive, l *configs.Listener) {
	if d.redirectPort() != l.RedirectPort {
		im.noteStricter(d, "a listener has only one redirect_port, so these requests are redirected to the port of its first redirect")
	}
}
