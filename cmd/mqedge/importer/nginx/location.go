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
	paths          []string         // nil means all.
	exact          bool             // The paths do not include what is below them.
	rewrite        *convert.Rewrite // nil if it has none that routes can express.
	stripPath      bool
	addPath        string
	headers        map[string]string

	target *target
	secure bool   // The endpoints use TLS.
	mqtt   bool   // It is for MQTT over WebSocket.
	broker bool   // It may be.
	calls  bool   // It is for gRPC.
	why    string // Why its proxy_pass or grpc_pass cannot be imported.

	redirects, refuses bool    // These replace target.
	access             *access // nil means that of the server.
	guard              guard
}

// webRoutes reads the locations of a site into routes, in the order in which nginx tries them. secure means that its clients use TLS. It
// returns false if the site has to stay in nginx.
func (im *importer) webRoutes(s *site, secure bool) bool {
	if refusesAll(s.server) {
		return true
	}
	var routes []webRoute
	for _, location := range locations(s.server) {
		path := answersCheck(location)
		if s.calls || s.healthPath != "" {
			path = ""
		}
		s.healthPath = cmp.Or(s.healthPath, path)
		if len(location.args) > 0 && (path == "" || location.args[0] != "=") && !isErrorPage(location) {
			routes = append(routes, im.readLocation(s, location, secure))
		}
	}
	// A server for MQTT or gRPC is the reason for the import, so what it loses is reported as a risk. A web site can stay in nginx.
	s.forBroker = s.calls || onlyMQTT(s.server, routes)
	switch d := needsNginx(s.server, routes); {
	case d != nil && !s.forBroker:
		return im.leaves(s, d, "")
	case d != nil && s.calls:
		keepOnlyCalls(routes, im.Origin(d.place()))
	}
	withBroker := slices.ContainsFunc(routes, func(r webRoute) bool { return r.broker })
	passing := len(slices.DeleteFunc(slices.Clone(routes), func(r webRoute) bool { return r.pass == nil }))
	for _, r := range routes {
		if r.pass == nil && !r.redirects && !r.refuses {
			// A fixed response is not worth losing a broker's clients for.
			if !s.forBroker && (!withBroker || statusOf(r.location) != "200") {
				return im.leaves(s, contentOf(r.location), r.why)
			}
			r.refuses = true
			if path := answersCheck(r.location); path != "" && path == s.healthPath {
				im.noteStricter(r.location, "%s becomes websocket.health_path, which is an exact path, so longer ones are refused", convert.Quote(path))
			} else {
				im.noteStricter(r.location, "%s, so its requests are refused: keep nginx for it", cmp.Or(r.why, "mqedge cannot do what this location does"))
			}
		}
		unlike := im.readPaths(&r, passing == 1)
		parts, unchanged := im.changePaths(r)
		if risk := cmp.Or(unlike, unchanged); risk != "" {
			if !s.forBroker {
				return im.leaves(s, r.location, risk)
			}
			if r.location.risk("%s", risk); r.pass == nil && r.paths == nil {
				continue
			}
		}
		s.routes = append(s.routes, parts...)
		if bare, needed := withoutSlash(r, parts, routes); needed {
			s.routes = append(s.routes, bare)
		}
	}
	im.sortRoutes(s.routes)
	im.readAccess(s)
	return slices.ContainsFunc(s.routes, func(r webRoute) bool { return !r.refuses })
}

// keepOnlyCalls takes the endpoints from the web locations of a gRPC server, so that the directive at a place does not cost it its calls.
func keepOnlyCalls(routes []webRoute, place string) {
	for i, r := range routes {
		if r.pass != nil && !r.calls {
			routes[i] = webRoute{location: r.location, why: "mqedge cannot serve this location because of the directive at " + place}
		}
	}
}

// leaves records the directive for which a site stays in nginx, with a reason if there is a specific one. It returns false.
func (im *importer) leaves(s *site, d *directive, why string) bool {
	name := func(d *directive) string { return convert.Quote(d.name + " " + strings.Join(d.args, " ")) }
	what := convert.Quote(d.name) // Its arguments may be secrets.
	if d.name == "location" {
		what = name(d)
	} else if d.parent.name == "location" {
		what += " in " + name(d.parent)
	}
	s.why = fmt.Sprintf("of %s at %s (%s)", what, im.Origin(d.place()), cmp.Or(why, "mqedge only proxies, redirects or refuses requests"))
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

// readLocation finds out what a location does with its requests. If mqedge cannot do that, the result neither passes, redirects nor refuses.
func (im *importer) readLocation(s *site, location *directive, secure bool) webRoute {
	r := webRoute{location: location, refuses: refusesAll(location), calls: has(location, "grpc_pass")}
	name := "proxy_pass"
	if r.calls {
		name = "grpc_pass"
	}
	switch answers := location.named("return"); {
	case r.refuses:
	case answers != nil:
		d := answers[0]
		r.redirects = !s.calls && !secure && len(d.args) == 2 && strings.HasPrefix(d.args[0], "30") && (d.keepsURL() || d.namesOwnHost())
	case has(location, name):
		pass := im.one(location, name)
		if pass == nil {
			break
		}
		if r.target, r.secure, r.why = im.webTarget(pass); r.target == nil {
			break
		}
		r.pass, r.guard = pass, im.guardOf(location, im.formsIn(location))
		if !r.calls {
			r.rewrite = ownRewrite(location)
		}
		r.mqtt, r.broker = im.isMQTT(location), im.toBroker(location)
	}
	return r
}

// readAccess finds the rules that differ between the locations of a site. If only one passes requests on, its settings become those of the site.
func (im *importer) readAccess(s *site) {
	passing := s.passing()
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
		own.allow, own.deny = im.served(r.location).Lists()
		if allow, deny := im.served(s.server).Lists(); slices.Equal(own.allow, allow) && slices.Equal(own.deny, deny) {
			continue
		}
		s.routes[i].access = &own
		if !im.replaces(s.server) && slices.ContainsFunc(s.listens, func(l listen) bool { return l.proxy }) {
			r.location.risk("nginx applies the access rules of this location to the load balancer's address, but mqedge applies them to " +
				"the address in the PROXY header")
		}
	}
}

// onlyMQTT reports whether a server passes on MQTT over WebSocket, and has no other content.
func onlyMQTT(server *directive, routes []webRoute) bool {
	other := func(r webRoute) bool { return !r.broker && !r.refuses && !has(r.location, "return") }
	return !has(server, "root") && slices.ContainsFunc(routes, func(r webRoute) bool { return r.broker }) && !slices.ContainsFunc(routes, other)
}

// needsNginx returns a directive by which a web site serves files, or a known one that changes what it serves, or nil.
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
			case "server", "limit_req": // A lost rate limit is a risk that the operator may accept.
				return false
			case "root":
				return !catchAll
			case "error_page":
				return !forFailures(d)
			}
			r, known := d.row()
			return known && (r.effect == looser || r.effect == stricter) && !d.translated && !d.is("off")
		})
		if i >= 0 {
			return block.block[i]
		}
	}
	return nil
}

// isMQTT reports whether a location is surely for MQTT over WebSocket. A name alone is not enough, since a broker's dashboard has it too, and
// neither is the port 8083, which other web applications use.
func (im *importer) isMQTT(location *directive) bool {
	st := im.evidenceOf(location)
	if !st.WebSocket {
		return false
	}
	st.WebSocket = st.MQTTPath // Many files pass upgrades on in every location.
	protocol, _ := st.Protocol()
	return protocol == "mqtt_ws"
}

// upgrades reports whether nginx passes on the upgrades of a location, to a WebSocket among others.
func upgrades(location *directive) bool {
	return has(location, "proxy_pass") && slices.ContainsFunc(location.inherited("proxy_set_header"), func(d *directive) bool {
		return len(d.args) == 2 && strings.EqualFold(d.args[0], "upgrade") && d.args[1] != ""
	})
}

// answersCheck returns the path of a location that is only for health checks, or "".
func answersCheck(location *directive) string {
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
	status := statusOf(block)
	if isRefusal(status) || status == "204" || block.inherited("internal") != nil {
		return true
	}
	if block.name == "server" {
		reject := block.inherited("ssl_reject_handshake")
		if reject != nil && reject[0].is("on") {
			return true
		}
	}
	// Locations can have other rules, and return comes before the rules.
	return status == "" && locations(block) == nil && !has(block, "allow") && slices.ContainsFunc(block.named("deny"), func(d *directive) bool { return d.is("all") })
}

func isRefusal(status string) bool { return len(status) == 3 && (status[0] == '4' || status[0] == '5') }

// statusOf returns the status of the first return in a block, or "".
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

// isErrorPage reports whether a location is only for such responses, or has a name that clients cannot ask for.
func isErrorPage(location *directive) bool {
	path := location.args[len(location.args)-1]
	return strings.HasPrefix(location.args[0], "@") || location.args[0] == "=" && !has(location, "proxy_pass") && !has(location, "deny") &&
		slices.ContainsFunc(location.inherited("error_page"), func(d *directive) bool { return forFailures(d) && d.args[len(d.args)-1] == path })
}
