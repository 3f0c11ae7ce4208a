package nginx

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// importIfRedirectOnly imports a server if it and all others at its addresses only redirect to https. It reports whether that is so.
func (im *importer) importIfRedirectOnly(server *directive) bool {
	doesMore := func(s *site) bool { return !s.redirectsAll() }
	if doesMore(im.sites[server]) || slices.ContainsFunc(im.sitesSharingAddress(server), doesMore) {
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
	im.noteSite(im.sites[server])
	return true
}

func (im *importer) redirectListener(server *directive, listens []listen) {
	l, comments := configs.DefaultListener(), map[string]string{sectionComment: im.Origin(listens[0].from.place())}
	l.Protocol, l.Redirect = "http", "https"
	l.RedirectPort = im.sites[server].routes[0].redirect.port
	for _, other := range im.sitesSharingAddress(server) {
		im.compareRedirect(other.routes[0].redirect, &l)
	}
	if l.Bind = im.reserveBinds(listens); l.Bind == nil {
		return
	}
	if why := im.importAccess(server, listens[0], &l, comments); why != "" {
		im.noteStricter(listens[0].from, "left out, because %s", why)
		return
	}
	l.Allow, l.Deny = nil, nil // nginx runs "return" before allow and deny.
	l.TCP.SetKeepAlive(listens[0].keepalive)
	im.AddListener(&l, comments)
}

// redirectsAll reports whether a site redirects every request to https.
func (s *site) redirectsAll() bool {
	return len(s.routes) == 1 && s.routes[0].location == s.server && s.routes[0].guard.host == ""
}

// noteRedirect adds the notes about a route of a site that redirects.
func (im *importer) noteRedirect(s *site, r webRoute) {
	if !r.redirect.keepsPathAndQuery() || !im.keepsHost(s, r) {
		im.noteLost(r.redirect.from, "this redirect target",
			"the redirect target %s is not imported: mqedge redirects to the host, path and query of the request",
			convert.Quote(r.redirect.url))
	}
	root := r.redirect.from.parent
	if replacesOtherLocations := r.location == s.server && root.name == "location"; !replacesOtherLocations {
		return
	}
	for _, location := range locations(s.server) {
		if location != root {
			im.noteStricter(location, "mqedge serves no files, so requests for this location are redirected too; if it serves ACME "+
				"challenges, certificate renewal will fail: keep nginx for this port, and remove mqedge's listener for it")
		}
	}
}

// keepsHost reports whether a route redirects each of its requests to that request's host. A fixed name does so only if the route gets no
// other host, and the default server of an address gets every unknown host.
func (im *importer) keepsHost(s *site, r webRoute) bool {
	if r.redirect.namesRequestHost() || r.redirect.host == r.guard.host {
		return true
	}
	isDefault := slices.ContainsFunc(s.listens, func(l listen) bool { return slices.Contains(im.familiesAt(l.addressKey()).defaults(), s) })
	return !isDefault && slices.Equal(serverNames(s.server), []string{r.redirect.host})
}

// serverRedirects returns the routes of a server that does nothing but redirect to https, or nil. It follows nginx, which runs the server's
// own actions before it looks for a location.
func serverRedirects(server *directive) (routes []webRoute) {
	for _, d := range actions(server) {
		r := webRoute{location: server, redirect: firstRedirect(d)}
		switch condition := strings.Join(d.args, " "); {
		case parseRedirect(d) != nil:
			return append(routes, webRoute{location: server, redirect: parseRedirect(d)})
		case d.name == "return" && isRefusal(statusOf(server)):
			return routes
		case r.redirect == nil:
			return nil
		case condition == "$scheme = http" || condition == "$scheme != https":
			return append(routes, r)
		case len(d.args) == 3 && strings.HasPrefix(condition, "$host = ") && isNormalHost(d.args[2]): // certbot writes one for each name.
			r.guard.host = d.args[2]
			routes = append(routes, r)
		default:
			return nil
		}
	}
	if hasNoContent := locations(server) == nil && server.inherited("root") == nil; hasNoContent {
		return routes
	}
	if root := rootRedirect(server); root != nil {
		return append(routes, webRoute{location: server, redirect: root})
	}
	return nil
}

// rootRedirect returns the redirect of the location for all paths, or nil if another location decides about some of them. It ignores
// /.well-known locations that serve the files of ACME challenges.
func rootRedirect(server *directive) (found *redirect) {
	for _, location := range locations(server) {
		match := strings.Join(location.args, " ")
		passes := has(location, "proxy_pass") || has(location, "grpc_pass") || has(location, "fastcgi_pass")
		switch {
		case refusesAll(location):
			return nil
		case match == "/" || match == "^~ /":
			found = firstRedirect(location)
		case passes || !strings.Contains(match, "/.well-known"):
			return nil
		}
	}
	return found
}

// setRedirectPort takes a listener's redirect_port from a redirect, unless an earlier route redirects. It must be called before the
// redirect's route is added.
func (im *importer) setRedirectPort(to *redirect, l *configs.Listener) {
	if !slices.ContainsFunc(l.Routes, func(r configs.Route) bool { return r.Redirect != "" }) {
		l.RedirectPort = to.port
	}
	im.compareRedirect(to, l)
}

// compareRedirect adds a note if a redirect names another port than the redirects of its listener.
func (im *importer) compareRedirect(to *redirect, l *configs.Listener) {
	if to.port != l.RedirectPort {
		im.noteStricter(to.from, "a listener has only one redirect_port, so these requests are redirected to the port of its first redirect")
	}
}
