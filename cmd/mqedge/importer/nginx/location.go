package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// webRoute is a location with what it does to its requests.
type webRoute struct {
	location, pass *directive       // pass is nil unless requests get to endpoints.
	paths          []string         // nil means all paths.
	exact          bool             // The paths become exact_path: /a does not match /a/b, but a * is still a wildcard.
	rewrite        *convert.Rewrite // nil if it has none that routes can express.
	stripPath      bool
	addPath        string
	headers        map[string]string

	target    *target
	secure    bool // The endpoints use TLS.
	isMQTT    bool // It is surely for MQTT over WebSocket.
	maybeMQTT bool // Weaker evidence suggests that it leads to a broker.
	isGRPC    bool
	why       string // Why its proxy_pass or grpc_pass cannot be imported.

	redirect *redirect // It replaces target, as does refuses.
	refuses  bool
	access   *access // nil means that the server's rules apply.
	guard    guard

	skippedIfs []*directive // The "if" blocks before a server's redirect that refuse by a condition that guard cannot hold.
}

// readLocations reads the locations of a site (an http server block) into routes, in the order in which nginx tries them. secure means that
// its clients use TLS. It returns false if the site has to stay in nginx.
func (im *importer) readLocations(s *site, secure bool) bool {
	if refusesAll(s.server) {
		return true
	}
	var routes []webRoute
	for _, location := range locations(s.server) {
		healthPath := healthCheckPath(location) // The listener itself answers this path.
		if s.hasGRPC || s.healthPath != "" {    // A site gets at most one health path, and a gRPC site none.
			healthPath = ""
		}
		s.healthPath = cmp.Or(s.healthPath, healthPath)
		coveredByHealthPath := healthPath != "" && location.args[0] == "="
		if len(location.args) > 0 && !coveredByHealthPath && !isErrorPage(location) {
			routes = append(routes, im.readLocation(s, location, secure))
		}
	}
	// If mqedge cannot reproduce something, a web site stays in nginx as a whole. A server for MQTT or gRPC is the reason for the import,
	// so its losses are only reported.
	s.forMQTTOrGRPC = s.hasGRPC || onlyMQTT(s.server, routes)
	switch d := needsNginx(s.server, routes); {
	case d != nil && !s.forMQTTOrGRPC:
		return im.keepInNginx(s, d, "")
	case d != nil && s.hasGRPC:
		keepOnlyGRPC(routes, im.Origin(d.place()))
	}
	withBroker := slices.ContainsFunc(routes, func(r webRoute) bool { return r.maybeMQTT })
	onlyOneProxies := len(slices.DeleteFunc(slices.Clone(routes), func(r webRoute) bool { return r.pass == nil })) == 1
	for _, r := range routes {
		if unsupported := r.pass == nil && r.redirect == nil && !r.refuses; unsupported {
			// A mere "return 200" is not worth leaving a site with a broker in nginx.
			canRefuse := s.forMQTTOrGRPC || withBroker && statusOf(r.location) == "200"
			if !canRefuse {
				return im.keepInNginx(s, contentOf(r.location), r.why)
			}
			r.refuses = true
			if path := healthCheckPath(r.location); path != "" && path == s.healthPath {
				im.noteStricter(r.location, "%s becomes websocket.health_path, which is an exact path, so longer ones are refused", convert.Quote(path))
			} else {
				im.noteStricter(r.location, "%s, so its requests are refused: keep nginx for it", cmp.Or(r.why, "mqedge cannot do what this location does"))
			}
		}
		matchRisk := im.readPaths(&r, onlyOneProxies)
		locationRoutes, rewriteRisk := im.changePaths(r)
		if risk := cmp.Or(matchRisk, rewriteRisk); risk != "" {
			if !s.forMQTTOrGRPC {
				return im.keepInNginx(s, r.location, risk)
			}
			r.location.risk("%s", risk)
			if r.pass == nil && r.paths == nil { // Without paths, this refusal or redirect would match every request.
				continue
			}
		}
		s.routes = append(s.routes, locationRoutes...)
		if slashless, needed := withoutSlash(r, locationRoutes, routes); needed { // For /app, if the location is /app/.
			s.routes = append(s.routes, slashless)
		}
	}
	im.sortRoutes(s.routes)
	im.readAccess(s)
	return slices.ContainsFunc(s.routes, func(r webRoute) bool { return !r.refuses })
}

// keepOnlyGRPC disables the proxy_pass locations of a gRPC server, so that its gRPC locations can be imported despite the unsupported
// directive at place.
func keepOnlyGRPC(routes []webRoute, place string) {
	for i, r := range routes {
		if r.pass != nil && !r.isGRPC {
			routes[i] = webRoute{location: r.location, why: "mqedge cannot serve this location because of the directive at " + place}
		}
	}
}

// keepInNginx records the directive for which a site stays in nginx, with a reason if there is a specific one. It returns false.
func (im *importer) keepInNginx(s *site, d *directive, why string) bool {
	name := func(d *directive) string { return convert.Quote(d.name + " " + strings.Join(d.args, " ")) }
	what := convert.Quote(d.name) // Its arguments may be secrets.
	if d.name == "location" {
		what = name(d)
	} else if d.parent.name == "location" {
		what += " in " + name(d.parent)
	}
	s.why = fmt.Sprintf("of %s at %s (%s)", // This follows "left out, because".
		what, im.Origin(d.place()), cmp.Or(why, "mqedge only proxies, redirects or refuses requests"))
	return false
}

// contentOf returns the directive that produces the responses of a location, or else the location, which then serves files.
func contentOf(location *directive) *directive {
	for _, d := range location.block {
		if strings.HasSuffix(d.name, "_pass") || slices.Contains([]string{"return", "root", "alias", "try_files", "rewrite", "stub_status"}, d.name) {
			return d
		}
	}
	return location
}

// readLocation returns a route that neither passes, redirects nor refuses if mqedge cannot reproduce the location.
func (im *importer) readLocation(s *site, location *directive, secure bool) webRoute {
	r := webRoute{location: location, refuses: refusesAll(location), isGRPC: has(location, "grpc_pass")}
	name := "proxy_pass"
	if r.isGRPC {
		name = "grpc_pass"
	}
	switch {
	case r.refuses:
	case has(location, "return"):
		if to := firstRedirect(location); to != nil && to.staysOnSite() && !s.hasGRPC && !secure {
			r.redirect, r.guard = to, im.guardFromIfs(s.server, im.ipv4FormsIn(location))
		}
	case has(location, name):
		pass := im.soleDirective(location, name)
		if pass == nil {
			break
		}
		if r.target, r.secure, r.why = im.webTarget(pass); r.target == nil {
			break
		}
		r.pass, r.guard = pass, im.guardFromIfs(location, im.ipv4FormsIn(location))
		if !r.isGRPC {
			r.rewrite = translateRewrite(location)
		}
		r.isMQTT, r.maybeMQTT = im.isMQTT(location), im.mayReachBroker(location)
	}
	return r
}

// readAccess finds the rules that differ between the locations of a site. If only one passes requests on, its settings become those of the site.
func (im *importer) readAccess(s *site) {
	passing := s.proxyingLocations()
	if len(passing) == 1 {
		s.settings = passing[0]
		return
	}
	for i, r := range s.routes {
		if r.pass == nil {
			continue
		}
		for _, name := range []string{"limit_conn", "set_real_ip_from", "real_ip_header"} {
			if found := r.location.inherited(name); found != nil && found[0].parent.name == "location" {
				found[0].risk("in mqedge this setting applies to a whole listener and not to one path, so clients that it refuses are " +
					"served")
			}
		}
		var own access
		own.allow, own.deny = im.allowedClients(r.location).Lists()
		if allow, deny := im.allowedClients(s.server).Lists(); slices.Equal(own.allow, allow) && slices.Equal(own.deny, deny) {
			continue
		}
		s.routes[i].access = &own
		if !im.usesProxyHeaderAddress(s.server) && slices.ContainsFunc(s.listens, func(l listen) bool { return l.proxyProtocol }) {
			r.location.risk("nginx applies the access rules of this location to the load balancer's address, but mqedge applies them to " +
				"the address in the PROXY header")
		}
	}
}

// onlyMQTT reports whether a server passes on MQTT over WebSocket, and has no other content.
func onlyMQTT(server *directive, routes []webRoute) bool {
	other := func(r webRoute) bool { return !r.maybeMQTT && !r.refuses && !has(r.location, "return") }
	return !has(server, "root") && slices.ContainsFunc(routes, func(r webRoute) bool { return r.maybeMQTT }) &&
		!slices.ContainsFunc(routes, other)
}

// needsNginx returns a directive by which a web site serves files, or an untranslated one that changes who is served, or nil.
// Call it after readLocation, which marks the "if" and rewrite directives that it translates.
func needsNginx(server *directive, routes []webRoute) *directive {
	catchAll := slices.ContainsFunc(routes, func(r webRoute) bool {
		return isRoot(r.location) && len(r.location.args) == 1 || r.location.args[0] == "^~" && isRoot(r.location)
	})
	blocks := []*directive{server, server.parent}
	for _, r := range routes {
		if r.pass != nil {
			blocks = append(blocks, r.location)
		}
	}
	for _, block := range blocks {
		i := slices.IndexFunc(block.block, func(d *directive) bool {
			switch d.name {
			case "server": // Each site is checked separately.
				return false
			case "limit_req": // A lost rate limit is a risk that the operator may accept.
				return false
			case "root":
				return !catchAll
			case "error_page":
				return !forFailures(d)
			}
			row, known := d.effectRow() // Without d, mqedge may serve more clients (looser) or fewer (stricter).
			changesWhoIsServed := known && (row.effect == looser || row.effect == stricter)
			return changesWhoIsServed && !d.translated && !d.is("off")
		})
		if i >= 0 {
			return block.block[i]
		}
	}
	return nil
}

// isMQTT reports whether a location is surely for MQTT over WebSocket. An upstream name such as emqx is not enough, since it may lead to
// the broker's dashboard. Neither is the port 8083, which other web applications use.
func (im *importer) isMQTT(location *directive) bool {
	evidence := im.evidenceOf(location)
	if !evidence.WebSocket {
		return false
	}
	// Many files pass upgrades on in every location. So without an MQTT path, names and ports alone must decide, as in emqx:8083.
	if !evidence.MQTTPath {
		evidence.WebSocket = false
	}
	protocol, _ := evidence.Protocol()
	return protocol == "mqtt_ws"
}

// passesUpgrades reports whether a location passes on the Upgrade header, which a WebSocket needs.
func passesUpgrades(location *directive) bool {
	return has(location, "proxy_pass") && slices.ContainsFunc(location.inherited("proxy_set_header"), func(d *directive) bool {
		return len(d.args) == 2 && strings.EqualFold(d.args[0], "upgrade") && d.args[1] != ""
	})
}

// healthCheckPath returns the path of a location that is only for health checks, or "".
func healthCheckPath(location *directive) string {
	args := location.args
	if statusOf(location) != "200" || len(args) != 1 && (len(args) != 2 || args[0] != "=") {
		return ""
	}
	if path := args[len(args)-1]; isPlainPath(path) && path != "/" {
		return path
	}
	return ""
}

// refusesAll reports whether a server or a location serves nobody.
func refusesAll(block *directive) bool {
	if onlyRefuses(block) || block.inherited("internal") != nil {
		return true
	}
	if block.name == "server" {
		reject := block.inherited("ssl_reject_handshake")
		if reject != nil && reject[0].is("on") {
			return true
		}
	}
	// "deny all" decides only without a return, which nginx runs first, and without inner locations, which can have their own rules.
	denyDecides := statusOf(block) == "" && locations(block) == nil && !has(block, "allow")
	return denyDecides && slices.ContainsFunc(block.named("deny"), func(d *directive) bool { return d.is("all") })
}

func isRefusal(status string) bool { return len(status) == 3 && (status[0] == '4' || status[0] == '5') }

// statusOf returns the status of the first return, or "".
func statusOf(block *directive) string {
	if found := block.named("return"); found != nil && len(found[0].args) > 0 {
		return found[0].args[0]
	}
	return ""
}

// forFailures reports whether an error_page is only for the responses that nginx gives when no endpoint has one.
func forFailures(d *directive) bool {
	for _, status := range d.args[:max(0, len(d.args)-1)] {
		if n, ok := convert.Number(status); status != "=" && (!ok || n < 500) {
			return false
		}
	}
	return len(d.args) > 1
}

// isErrorPage reports whether a location only serves an error_page for 5xx responses, or is an @name that clients cannot request.
func isErrorPage(location *directive) bool {
	path := location.args[len(location.args)-1]
	return strings.HasPrefix(location.args[0], "@") || location.args[0] == "=" && !has(location, "proxy_pass") && !has(location, "deny") &&
		slices.ContainsFunc(location.inherited("error_page"), func(d *directive) bool { return forFailures(d) && d.args[len(d.args)-1] == path })
}
