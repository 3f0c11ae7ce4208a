package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// importIfRedirectOnly imports a server if it and all others at its addresses only redirect to https. It reports whether that is so.
func (im *importer) importIfRedirectOnly(server *directive) bool {
	if s := im.sites[server]; !s.redirects || slices.ContainsFunc(im.sitesSharingAddress(server), func(s *site) bool { return !s.redirects }) {
		return false
	}
	listens := im.parseListens(server)
	if !has(server, "listen") {
		listens = im.parseListensQuietly(server) // Only this variant supplies the default address, port 80.
	}
	for i := range listens { // Often each host name has its own redirecting server, so skip the addresses that are done.
		listens[i].binds = slices.DeleteFunc(listens[i].binds, func(address string) bool {
			again := im.redirecting[address]
			im.redirecting[address] = true
			return again
		})
	}
	im.Server(func() { // im.Server drops the listeners added here if they have a risk that the operator has not accepted.
		for _, group := range convert.Kinds(listens, sameKind) { // Each group differs only in its addresses.
			im.redirectListener(server, group)
		}
		im.audit(server, nil)
	})
	im.noteRedirect(server)
	return true
}

func (im *importer) redirectListener(server *directive, listens []listen) {
	l, comments := configs.DefaultListener(), map[string]string{sectionComment: im.Origin(listens[0].from.place())}
	l.Protocol, l.Redirect = "http", "https"
	l.RedirectPort = httpsRedirect(server).redirectPort()
	for _, other := range im.sitesSharingAddress(server) {
		im.compareRedirect(httpsRedirect(other.server), &l)
	}
	if l.Bind = im.reserveBinds(listens); l.Bind == nil {
		return
	}
	if why := im.importAccess(server, listens[0], &l, comments); why != "" {
		im.noteStricter(listens[0].from, "left out, because %s", why)
		return
	}
	l.TCP.SetKeepAlive(listens[0].keepalive)
	im.AddListener(&l, comments)
}

// noteRedirect adds the notes about a server that only redirects.
func (im *importer) noteRedirect(server *directive) {
	d := httpsRedirect(server)
	if !d.keepsURL() {
		im.noteLost(d, "this redirect target",
			"the redirect target %s is not imported: mqedge redirects to the host and path of the request",
			convert.Quote(d.redirectTarget()))
	}
	for _, location := range locations(server) {
		if !slices.Contains(location.block, d) {
			im.noteStricter(location, "mqedge serves no files, so requests for this location are redirected too; if it serves ACME "+
				"challenges, certificate renewal will fail: keep nginx for this port, and remove mqedge's listener for it")
		}
	}
}

func (d *directive) redirectTarget() string { return d.args[len(d.args)-1] }

// keepsURL reports whether a return only changes the scheme and the port. It assumes that $server_name is the request's host, and that
// any variable after the host is $request_uri.
func (d *directive) keepsURL() bool {
	to := targetPort.ReplaceAllString(d.redirectTarget(), "$1")
	return slices.ContainsFunc([]string{"host", "server_name", "http_host"}, func(v string) bool { return strings.HasPrefix(to, "https://$"+v+"$") })
}

// namesOwnHost reports whether a return redirects to https://NAME$request_uri, where NAME is the only name in a server_name of its server.
// That keeps the URL if the server has no other name.
func (d *directive) namesOwnHost() bool {
	for _, names := range serverOf(d).named("server_name") {
		if len(names.args) == 1 && targetPort.ReplaceAllString(d.redirectTarget(), "$1") == "https://"+names.args[0]+"$request_uri" {
			return true
		}
	}
	return false
}

// httpsRedirect returns the directive by which a server redirects all requests to https, or nil. It ignores /.well-known locations, which
// serve ACME challenges.
func httpsRedirect(server *directive) *directive {
	var found *directive
	blocks := append(locations(server), server)
	for _, d := range server.named("if") { // certbot writes one "if" for each host name.
		if len(d.args) > 0 && (d.args[0] == "$host" || d.args[0] == "$scheme") {
			blocks = append(blocks, d)
		}
	}
	for _, block := range blocks {
		for _, d := range block.block {
			redirectsToHTTPS := d.name == "return" && len(d.args) > 0 && strings.HasPrefix(d.redirectTarget(), "https://")
			if redirectsToHTTPS && (block.name != "location" || isRoot(block)) {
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
	match := targetPort.FindStringSubmatch(d.redirectTarget())
	if match == nil {
		return 0
	}
	const maxPort = 65535
	if port, ok := convert.Number(match[2]); ok && port != 443 && port <= maxPort {
		return port
	}
	return 0
}

// setRedirectPort takes a listener's redirect_port from a redirecting server or location, unless an earlier route redirects. It must be
// called before the block's route is added.
func (im *importer) setRedirectPort(block *directive, l *configs.Listener) {
	var d *directive
	if block.name == "server" {
		d = httpsRedirect(block)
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
