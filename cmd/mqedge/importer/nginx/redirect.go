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
	return len(s.routes) == 1 && s.routes[0].location == s.server && s.routes[0].guard.admitsAll() && s.healthPath == ""
}

// noteRedirect adds the notes about a route of a site that redirects.
func (im *importer) noteRedirect(s *site, r webRoute) {
	if !r.redirect.keepsPathAndQuery() || !im.keepsHost(s, r) {
		im.noteLost(r.redirect.from, "this redirect target",
			"the redirect target %s is not imported: mqedge redirects to the host, path and query of the request",
			convert.Quote(r.redirect.url))
	}
	if strings.HasPrefix(r.guard.host, "*") {
		im.noteLost(r.redirect.from.parent, "the exact condition",
			"the condition becomes %s, so mqedge also redirects the names that have several labels in place of the *", r.guard.host)
	}
	for _, d := range r.skippedIfs {
		im.noteLost(d, "this condition", "mqedge cannot test this condition, so it redirects these requests instead of refusing them")
	}
	if s.otherHostsGetFiles && im.isDefaultServer(s) {
		im.noteStricter(s.server, "mqedge serves no files, so it refuses the requests for hosts that server_name does not list")
	}
	if root := r.redirect.from.parent; r.location == s.server && root.name == "location" {
		im.noteReplacedLocations(s, root)
	}
}

// noteReplacedLocations adds the notes about the locations that [rootRedirect] has passed over.
func (im *importer) noteReplacedLocations(s *site, root *directive) {
	for _, location := range locations(s.server) {
		switch {
		case location == root:
		case isWellKnown(location):
			im.noteStricter(location, "mqedge serves no files, so requests for this location are redirected too; if it serves ACME "+
				"challenges, certificate renewal will fail: keep nginx for this port, and remove mqedge's listener for it")
		case location.args[0] != "=":
			im.noteStricter(location, "%s becomes websocket.health_path, which is an exact path, so longer ones are redirected",
				convert.Quote(s.healthPath))
		case len(actions(s.server)) > 0:
			im.noteLost(location, "conditions for this path", "%s becomes websocket.health_path, to which no if applies",
				convert.Quote(s.healthPath))
		}
	}
}

// keepsHost reports whether a route redirects each of its requests to that request's host. A fixed name does so only if the route gets no
// other host, and the default server of an address gets every unknown host.
func (im *importer) keepsHost(s *site, r webRoute) bool {
	if r.redirect.namesRequestHost() || r.redirect.host == r.guard.host {
		return true
	}
	return !im.isDefaultServer(s) && slices.Equal(serverNames(s.server), []string{r.redirect.host})
}

func (im *importer) isDefaultServer(s *site) bool {
	return slices.ContainsFunc(s.listens, func(l listen) bool { return slices.Contains(im.familiesAt(l.addressKey()).defaults(), s) })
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
