package haproxy

import (
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// backendChoice is the result of a frontend's use_backend and default_backend lines, before access rules apply. For example,
//
//	use_backend eu if { req.ssl_sni eu.example.com }
//	default_backend main
//
// gives one route by sni to eu, and the catchAll main.
type backendChoice struct {
	reversedRoutes []backendRoute // The last route comes first, because the rules are read backwards.
	catchAll       *section       // The backend of clients that match no route. If nil, they are refused.
}

func (choice backendChoice) routeList() routeList {
	d := slices.Clone(choice.reversedRoutes)
	slices.Reverse(d)
	if choice.catchAll == nil {
		return append(d, refuseAll()...)
	}
	return append(d, backendRoute{Route: convert.AnyClient(), backend: choice.catchAll})
}

// backendChoice is the inverse of [backendChoice.routeList].
func (list routeList) backendChoice() backendChoice {
	choice := backendChoice{reversedRoutes: slices.Clone(list[:len(list)-1]), catchAll: list[len(list)-1].backend}
	slices.Reverse(choice.reversedRoutes)
	return choice
}

// readBackendChoice reads the use_backend rules backwards, because the routes for a negated condition are built from the later rules.
func (im *importer) readBackendChoice(f *section, r ruleReader) backendChoice {
	r = r.forUseBackendLines(f)
	var fallback backendChoice
	if b := im.defaultBackend(f); r.canUse(b) {
		fallback.catchAll = b
	} else if l := f.last("default_backend"); l != nil {
		r.noteIfRefused(l, l.arg(1))
	}
	choice := fallback
	for _, l := range slices.Backward(r.reachedBackendRules()) {
		switch backend := im.backends[l.arg(1)]; {
		case l.computesBackend():
			choice = r.applyMap(l, choice, fallback)
		case r.canUse(backend): // Otherwise an access rule from useBackendRefusals refuses the line's clients.
			choice = r.useBackend(l, backend, choice)
		}
	}
	return choice
}

// useBackend puts one use_backend rule in front of the later rules. If routes cannot express the rule, it adds a note and returns later.
func (r *ruleReader) useBackend(l *line, backend *section, later backendChoice) backendChoice {
	im, c := r.importer, r.parseCondition(l, l.from(2))
	// "if { src -f FILE }" with an empty file gets a route with source_file, unless the backend has rules. An untranslatable one would
	// drop the whole listener, although no client reaches that backend yet.
	if !backend.hasRules() {
		c = r.withSourceFiles(c)
	}
	clients, excludesWebSockets, obstacle := im.clientsOf(c, backend, r.listener)
	choice := later
	if obstacle == "" {
		choice, obstacle = later.prepend(clients, backend)
	}
	if excludesWebSockets {
		firstNewRoute := len(later.reversedRoutes)
		for i := firstNewRoute; i < len(choice.reversedRoutes); i++ {
			choice.reversedRoutes[i].noWebSocket = true
		}
	}
	if obstacle != "" && c.routable(r.listener) {
		if d, ok := c.ifElseRoutes(r.listener, routeList{{Route: convert.AnyClient(), backend: backend}}, later.routeList()); ok {
			choice, obstacle = d.backendChoice(), ""
		}
	}
	if obstacle == "" {
		im.noteAssumed(l, c, backend)
		im.noteNarrower(l, c, backend, later)
		if refusesOthers := later.leadsOnlyTo(nil); refusesOthers {
			im.noteCopiedLists(rule{accept: true, condition: c})
		} else {
			im.noteCopiedAddresses(rule{condition: c}, "the source conditions of the routes")
		}
		return choice
	}
	if later.leadsOnlyTo(backend) { // The clients of the rule reach its backend without it.
		return later
	}
	remedy := "if the rule does not protect that backend, give it a copy of this frontend on another address, and import again"
	switch {
	case isRandOrHashTest(obstacle):
		remedy = "add an upstream for them, and a route with share, such as {share: 10%, upstream: NAME}, that repeats the " +
			"other conditions of this rule and the access rules of that backend"
	case r.section.testsProtocol(l) && im.sharesWithWebSocket(r.section):
		remedy = "import the listener, and then give it protocol: auto, as the note about the frontend describes"
	}
	im.noteLooserOrStricter(later.leadsElsewhere(backend) && !isServerStateTest(obstacle), l,
		"this rule depends on %s, which routes cannot express, so clients that HAProxy sends to %s %s; %s",
		convert.Quote(obstacle), convert.Quote(l.arg(1)), later.describe(), remedy)
	return later
}

// clientsOf returns the clients that meet the condition of a use_backend rule, or an obstacle: what routes cannot express, often the text
// of a test. On an auto listener, a test for a WebSocket becomes the route's protocol.
func (im *importer) clientsOf(
	c condition, backend *section, l *configs.Listener,
) (clients clientSet, excludesWebSockets bool, obstacle string) {
	if l.Protocol != "auto" {
		clients, obstacle = c.matchingClients(l)
		return clients, false, obstacle
	}
	protocol := "http"
	if im.isWebSocketBackend(backend) {
		protocol = "mqtt_ws"
	}
	negated := protocol == "http" // A site's rule tests for "not a WebSocket".
	c, testsWebSocket := c.withoutWebSocketTests(negated)
	clients, obstacle = c.matchingClients(l)
	switch {
	case !testsWebSocket:
		return clients, false, obstacle
	case clients.except: // The set is negated, and cannot also require a protocol.
		return clients, false, "several conditions"
	}
	for i := range clients.routes {
		clients.routes[i].Protocol = protocol
	}
	return clients, protocol == "http", obstacle
}

// noteAssumed adds notes about the tests that a route only approximates, or assumes to be true because most clients pass them.
func (im *importer) noteAssumed(l *line, c condition, backend *section) {
	for _, t := range c.tests() {
		switch hasRouteKey := t.text.key != ""; {
		case t.text.spaceInSample:
			im.noteLooser(l, spaceInSampleNote)
		case t.text.matchesMore:
			im.noteLooser(l, widerPatternsNote, t.text)
		case t.usuallyTrue && isServerStateTest(t.nonAddressExpr):
			im.noteStricter(l,
				"mqedge cannot route by %s and assumes that it is true; put servers that take over when others fail into the "+
					"same upstream, with backup: true, but only if both backends have the same access rules", convert.Quote(t.nonAddressExpr))
		case t.usuallyTrue && !hasRouteKey:
			im.noteLooser(l, "mqedge cannot route by %s and assumes that it is true, so other clients reach %s too",
				convert.Quote(t.nonAddressExpr), convert.Quote(backend.name))
		}
	}
}

// noteNarrower adds notes about the tests of a route that miss some texts or spellings. If such a test is negated, the backend gets clients
// that HAProxy keeps from it.
func (im *importer) noteNarrower(l *line, c condition, backend *section, later backendChoice) {
	if later.leadsOnlyTo(backend) {
		return
	}
	for _, each := range slices.Concat(c.terms...) {
		negated := each.negated != c.unless
		for _, t := range each.tests {
			if t.text.needsExactCase && !t.text.matchesMore { // With another spelling, a client could get around the rules of the backend.
				im.noteLooserOrStricter(negated || backend.hasRules(), l,
					exactCaseNote+": if other spellings need no protection, remove -i and import again", t.text)
			}
			if t.text.inexpressible != nil {
				im.noteLooserOrStricter(negated || later.leadsElsewhere(backend), l, "%s", skippedNote(t.text.inexpressible...))
			}
			if t.text.oddlySpelledHost != "" {
				im.note(l, oddHostNote, convert.Quote(t.text.oddlySpelledHost))
			}
		}
	}
}

// endsWithWildcardRoute reports whether the last route has a condition such as sni: "*". Refusing clients without a value is then
// intended, and an explicit refusal avoids a warning about them.
func (choice backendChoice) endsWithWildcardRoute() bool {
	if len(choice.reversedRoutes) == 0 {
		return false
	}
	texts := textConditions(choice.reversedRoutes[0].Route)
	return slices.ContainsFunc(texts[:], func(t textCondition) bool { return slices.Equal(t.patterns, []string{"*"}) })
}

// leadsElsewhere reports whether some clients get another backend than b.
func (choice backendChoice) leadsElsewhere(b *section) bool {
	return choice.catchAll != nil && choice.catchAll != b ||
		slices.ContainsFunc(choice.reversedRoutes, func(r backendRoute) bool { return !r.Refuse && r.backend != b })
}

// leadsOnlyTo reports whether all clients get the backend b, so that the routes refuse none of them either.
func (choice backendChoice) leadsOnlyTo(b *section) bool {
	return !slices.ContainsFunc(choice.routeList(), func(r backendRoute) bool { return r.backend != b })
}

// describe says, for a note, what happens to clients that are left to this choice.
func (choice backendChoice) describe() string {
	switch {
	case len(choice.reversedRoutes) > 0:
		return "are routed by the later rules"
	case choice.catchAll == nil:
		return "are refused"
	}
	return "go to " + convert.Quote(choice.catchAll.name)
}

// prepend puts a rule in front that sends the clients c to b.
func (choice backendChoice) prepend(c clientSet, b *section) (result backendChoice, obstacle string) {
	if isNegated := c.except; !isNegated {
		if slices.ContainsFunc(c.routes, convert.Unconditional) {
			return backendChoice{catchAll: b}, ""
		}
		for _, r := range slices.Backward(c.routes) {
			choice.reversedRoutes = append(choice.reversedRoutes, backendRoute{Route: r, backend: b})
		}
		return choice, ""
	}
	if exceptsAll := slices.ContainsFunc(c.routes, convert.Unconditional); exceptsAll {
		return choice, ""
	}
	// Routes cannot negate. So b becomes the catchAll, and the former choice is narrowed to the excepted clients.
	if choice.catchAll == nil {
		return choice, "a negated condition"
	}
	for _, excepted := range c.routes {
		result.reversedRoutes = append(result.reversedRoutes, backendRoute{Route: excepted, backend: choice.catchAll})
	}
	for _, r := range choice.reversedRoutes {
		for _, excepted := range c.routes {
			both, overlap, expressible := intersect(r.Route, excepted)
			if !expressible {
				return choice, "two conditions of the same kind"
			}
			if overlap {
				result.reversedRoutes = append(result.reversedRoutes, backendRoute{Route: both, backend: r.backend})
			}
		}
	}
	return backendChoice{reversedRoutes: result.reversedRoutes, catchAll: b}, ""
}
