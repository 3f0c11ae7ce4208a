package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// leading is where a frontend sends its clients.
type leading struct {
	routes []routed // the last one first, since rules are read in that order
	rest   *section // of those who take no route; nil: they are refused
}

// routed is a route, and the backend for its upstream.
type routed struct {
	configs.Route
	to *section

	rewrites    []*line // These change the path of its requests, in this order.
	redirects   bool    // It does not refuse, as Refuse says, but redirects to https.
	noWebSocket bool    // requests for a WebSocket do not take it
}

// reachable returns the backends of a frontend that have servers. The first is that of clients for whom there is no rule, if it has some.
func (im *importer) reachable(f *section) []*section {
	return slices.DeleteFunc(im.backendsOf(f), (*section).refuses)
}

// backendsOf returns all backends that a frontend can choose.
func (im *importer) backendsOf(f *section) []*section {
	var all []*section
	add := func(b *section) {
		if b != nil && !slices.Contains(all, b) {
			all = append(all, b)
		}
	}
	add(im.fallback(f))
	for _, l := range f.own("use_backend") {
		for _, name := range im.namesOf(l) {
			add(im.backends[name])
		}
	}
	return all
}

// fallback returns where clients go for whom there is no rule, or nil.
func (im *importer) fallback(f *section) *section {
	if name := f.last("default_backend").arg(1); name != "" {
		return im.backends[name]
	}
	if len(f.own("server")) > 0 || len(f.own("server-template")) > 0 {
		return f
	}
	return nil
}

// lead writes the routes and the upstream of a listener.
func (im *importer) lead(f *section, rules *ruleReader, port int) {
	l := rules.listener
	rules.sourceFiles = rules.allowsSourceFiles()
	to := im.leading(f, *rules)
	routes := to.decision()
	for _, r := range routes {
		f.ledTo[r.to] = true
	}
	if l.Protocol == "auto" {
		routes = im.withProtocols(routes)
	}
	if rules.routed {
		routes = rules.withBackendRules(f, routes)
	}
	routes = im.changePaths(rules.guarded(routes, rules.refusals))
	implied := to.rest == nil && !to.requiresValue() || l.Protocol == "auto"
	if last := routes[len(routes)-1]; last.Refuse && !last.redirects && last.rewrites == nil && implied && len(routes) > 1 {
		routes = routes[:len(routes)-1] // Clients without a route are refused anyway.
	}
	if slices.ContainsFunc(routes, func(r routed) bool { return r.redirects }) {
		for _, r := range to.decision() { // A backend whose clients HAProxy redirects too has not lost any.
			f.ledTo[r.to] = true
		}
	}
	for _, r := range routes {
		if r.redirects && r.Protocol != "mqtt_ws" && l.Protocol != "mqtt_ws" { // Clients of MQTT follow no redirect.
			r.Refuse, r.Redirect = false, "https"
		}
		l.Routes = append(l.Routes, finalPaths(r.Route))
	}
	for i, r := range routes { // when it is known whether they depend on server names
		if r.Refuse {
			continue
		}
		as, calls := *l, rules.calls // what the endpoints speak
		switch {
		case l.Protocol == "auto" && im.webSocket(r.to):
			as.Protocol = "mqtt_ws"
		case l.Protocol == "auto":
			as.Protocol = "http"
			if r.rewrites != nil { // It may have lost the path that made it a route for HTTP.
				l.Routes[i].Protocol = "http"
			}
		case l.Protocol == "grpc":
			calls = im.callsOf(f, r.to)
		}
		l.Routes[i].Upstream = im.use(r.to, &as, calls, port)
		if as.Protocol == "mqtt_ws" && f.passesExtensions() && r.to.passesExtensions() {
			im.LoseCompression(l)
		}
	}
	l.Routes = rules.withBlocklists(l.Routes)
	useUpstream(l)
	convert.KeepWebSockets(l)
}

// useUpstream replaces the last routes of a listener by its upstream, if they are for all clients and do nothing else.
func useUpstream(l *configs.Listener) {
	plain := func(r configs.Route) bool {
		return r.Upstream != "" && !r.StripPath && r.AddPath == "" && r.RequestHeaders == nil
	}
	last := l.Routes[len(l.Routes)-1]
	if len(l.Routes) == 1 && last.Redirect != "" && convert.Unconditional(last) && last.ExactPath == nil {
		l.Protocol, l.Redirect, l.Routes = "http", last.Redirect, nil
	}
	if !plain(last) || !convert.Unconditional(last) || last.ExactPath != nil {
		return
	}
	l.Upstream = last.Upstream
	for n := len(l.Routes) - 1; n >= 0 && plain(l.Routes[n]) && l.Routes[n].Upstream == l.Upstream; n-- {
		l.Routes = l.Routes[:n]
	}
	if len(l.Routes) == 0 {
		l.Routes = nil
	}
}

// decision returns the routes in their final order.
func (to leading) decision() decision {
	d := slices.Clone(to.routes)
	slices.Reverse(d)
	if to.rest == nil {
		return append(d, refusal()...)
	}
	return append(d, routed{Route: convert.AnyClient(), to: to.rest})
}

// leading is the inverse of [leading.decision].
func (d decision) leading() leading {
	to := leading{routes: slices.Clone(d[:len(d)-1]), rest: d[len(d)-1].to}
	slices.Reverse(to.routes)
	return to
}

// withProtocols prepares routes for a listener with web sites and MQTT over WebSocket. It refuses MQTT without a request, as HAProxy does.
func (im *importer) withProtocols(routes decision) decision {
	if routes[len(routes)-1].Refuse {
		routes = routes[:len(routes)-1]
	}
	site := func(r routed) bool { return !r.Refuse && !im.webSocket(r.to) }
	var all decision
	for i, r := range routes {
		var others decision
		switch {
		case site(r) && r.Host == nil && r.HostFile == "" && r.Path == nil:
			r.Protocol = "http"
		case !site(r) && !r.Refuse && r.Protocol == "":
			if slices.ContainsFunc(routes[i:], site) { // HAProxy also sends other requests to the broker, so they must not reach a later site.
				others = decision{{Route: r.Route, noWebSocket: true}}
				others[0].Refuse = true
			}
			r.Protocol = "mqtt_ws"
		}
		all = append(append(all, r), others...)
	}
	return append(im.brokersFirst(all), refusal()...)
}

// brokersFirst moves routes to brokers before those that only exclude requests for a WebSocket, which all routes for HTTP take.
func (im *importer) brokersFirst(routes []routed) []routed {
	var ordered []routed
	for _, r := range routes {
		at := len(ordered)
		for at > 0 && ordered[at-1].noWebSocket && im.webSocket(r.to) {
			at--
		}
		ordered = slices.Insert(ordered, at, r)
	}
	return ordered
}

// leading reads the use_backend rules from the last to the first, since a rule that excludes clients leaves them to those after it.
func (im *importer) leading(f *section, r ruleReader) leading {
	r.section, r.hostChanged = f, r.hostChangedInFrontend
	var fallback leading
	if b := im.fallback(f); r.serves(b) {
		fallback.rest = b
	} else if l := f.last("default_backend"); l != nil {
		r.noteRefused(l, l.arg(1))
	}
	now := fallback
	for _, l := range slices.Backward(r.reachedBackendRules()) {
		switch to := im.backends[l.arg(1)]; {
		case strings.Contains(l.arg(1), "%["):
			now = r.mapped(l, now, fallback)
		case r.serves(to): // For the others, see [ruleReader.backends].
			now = r.useBackend(l, to, now)
		}
	}
	return now
}

// useBackend returns where clients go if a use_backend rule precedes the later ones.
func (r *ruleReader) useBackend(l *line, to *section, later leading) leading {
	im, c := r.importer, r.condition(l, l.from(2))
	if !to.hasRules() { // Rules that no client reaches today must not fail the import.
		c = r.withSourceFiles(c)
	}
	who, excludes, unclear := im.clientsOf(c, to, r.listener)
	now := later
	if unclear == "" {
		now, unclear = later.with(who, to)
	}
	for i := len(later.routes); excludes && i < len(now.routes); i++ {
		now.routes[i].noWebSocket = true
	}
	if unclear != "" && c.routable(r.listener) {
		if d, ok := c.choose(r.listener, decision{{Route: convert.AnyClient(), to: to}}, later.decision()); ok {
			now, unclear = d.leading(), ""
		}
	}
	if unclear == "" {
		im.noteAssumed(l, c, to)
		im.noteNarrower(l, c, to, later)
		im.noteCopied(rule{condition: c}, "the source conditions of the routes")
		return now
	}
	if later.leadsOnlyTo(to) { // The clients of the rule reach its backend without it.
		return later
	}
	remedy := "if the rule does not protect that backend, give it a copy of this frontend on another address, and import again"
	switch {
	case isShare(unclear):
		remedy = "add an upstream for them, and a route with share, such as {share: 10%, upstream: NAME}, that repeats the " +
			"other conditions of this rule and the access rules of that backend"
	case r.section.testsProtocol(l) && im.sharesWithWebSocket(r.section):
		remedy = "import the listener, and then give it protocol: auto, as the note about the frontend describes"
	}
	im.differs(later.leadsElsewhere(to) && !countsServers(unclear), l,
		"this rule depends on %s, which routes cannot express, so clients that HAProxy sends to %s %s; %s",
		convert.Quote(unclear), convert.Quote(l.arg(1)), later.name(), remedy)
	return later
}

// clientsOf returns for whom a condition of a rule is true that leads to a backend, and whether it excludes requests for a WebSocket.
func (im *importer) clientsOf(c condition, to *section, l *configs.Listener) (who clients, excludes bool, unclear string) {
	if l.Protocol != "auto" {
		who, unclear = c.clients(l)
		return who, false, unclear
	}
	protocol := "http"
	if im.webSocket(to) {
		protocol = "mqtt_ws"
	}
	c, only := c.ofWebSocket(protocol == "http")
	who, unclear = c.clients(l)
	switch {
	case !only:
		return who, false, unclear
	case who.except:
		return who, false, "several conditions"
	}
	for i := range who.routes {
		who.routes[i].Protocol = protocol
	}
	return who, protocol == "http", unclear
}

// noteAssumed adds notes about the tests of a route that are not exactly those of HAProxy.
func (im *importer) noteAssumed(l *line, c condition, to *section) {
	for _, t := range c.tests() {
		switch {
		case t.text.spaceInSample:
			im.noteLooser(l, spacedSample)
		case t.text.matchesMore:
			im.noteLooser(l, widerPatterns, t.text)
		case t.usual && countsServers(t.unknown):
			im.noteStricter(l,
				"mqedge cannot route by %s and assumes that it is true; put servers that take over when others fail into the "+
					"same upstream, with backup: true, but only if both backends have the same access rules", convert.Quote(t.unknown))
		case t.usual && t.text.key == "":
			im.noteLooser(l, "mqedge cannot route by %s and assumes that it is true, so other clients reach %s too",
				convert.Quote(t.unknown), convert.Quote(to.name))
		}
	}
}

// noteNarrower adds notes about the tests of a route that miss some texts or spellings. If such a test is negated, the backend gets clients
// that HAProxy keeps from it.
func (im *importer) noteNarrower(l *line, c condition, to *section, later leading) {
	if later.leadsOnlyTo(to) {
		return
	}
	for _, each := range slices.Concat(c.terms...) {
		negated := each.not != c.unless
		for _, t := range each.tests {
			if t.text.needsExactCase && !t.text.matchesMore { // With another spelling, a client could get around the rules of the backend.
				im.differs(negated || to.hasRules(), l,
					casedPatterns+": if other spellings need no protection, remove -i and import again", t.text)
			}
			if t.text.inexpressible != nil {
				im.differs(negated || later.leadsElsewhere(to), l, "%s", skippedNote(t.text.inexpressible...))
			}
			if t.text.oddlySpelledHost != "" {
				im.note(l, oddHosts, convert.Quote(t.text.oddlySpelledHost))
			}
		}
	}
}

// requiresValue reports whether the last route takes any value of a text. Refusing the other clients is then no oversight to warn about.
func (to leading) requiresValue() bool {
	if len(to.routes) == 0 {
		return false
	}
	texts := textConditions(to.routes[0].Route)
	return slices.ContainsFunc(texts[:], func(t textCondition) bool { return slices.Equal(t.patterns, []string{"*"}) })
}

// leadsElsewhere reports whether some clients get another backend than b.
func (to leading) leadsElsewhere(b *section) bool {
	return to.rest != nil && to.rest != b || slices.ContainsFunc(to.routes, func(r routed) bool { return !r.Refuse && r.to != b })
}

// leadsOnlyTo reports whether all clients get the backend b, so that the routes refuse none of them either.
func (to leading) leadsOnlyTo(b *section) bool {
	return !slices.ContainsFunc(to.decision(), func(r routed) bool { return r.to != b })
}

// name returns where clients go for whom there is no route.
func (to leading) name() string {
	switch {
	case len(to.routes) > 0:
		return "are routed by the later rules"
	case to.rest == nil:
		return "are refused"
	}
	return "go to " + convert.Quote(to.rest.name)
}

// with returns where clients go if some of them, or all others, go to b.
func (to leading) with(c clients, b *section) (now leading, unclear string) {
	if !c.except {
		if slices.ContainsFunc(c.routes, convert.Unconditional) {
			return leading{rest: b}, ""
		}
		for _, r := range slices.Backward(c.routes) {
			to.routes = append(to.routes, routed{Route: r, to: b})
		}
		return to, ""
	}
	if to.rest == nil {
		return to, "a negated condition"
	}
	for _, excepted := range c.routes {
		now.routes = append(now.routes, routed{Route: excepted, to: to.rest})
	}
	for _, r := range to.routes {
		for _, excepted := range c.routes {
			both, some, exact := intersect(r.Route, excepted)
			if !exact {
				return to, "two conditions of the same kind"
			}
			if some {
				now.routes = append(now.routes, routed{Route: both, to: r.to})
			}
		}
	}
	return leading{now.routes, b}, ""
}
