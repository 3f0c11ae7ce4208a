package haproxy

import (
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/convert"
)

// leading is where a frontend for streams sends its clients.
type leading struct {
	routes []routed // the last one first, since rules are read in that order
	rest   *section // of those who take no route; nil: they are refused
}

// routed is a route, and the backend for its upstream.
type routed struct {
	configs.Route
	to *section

	noWebSocket bool // requests for a WebSocket do not take it
}

// reachable returns the backends of a frontend for streams. The first is that of clients for whom there is no rule, if it has servers.
func (im *importer) reachable(f *section) []*section {
	var all []*section
	add := func(b *section) {
		if b != nil && !b.refuses() && !slices.Contains(all, b) {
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

// lead writes the routes and the upstream of a listener for streams.
func (im *importer) lead(f *section, rules *ruleReader, calls callKind, port int) {
	l := rules.listener
	to := im.leading(f, l)
	slices.Reverse(to.routes)
	if rules.routed {
		to = rules.withRefusals(f, to)
	}
	if l.Protocol == "auto" {
		im.leadRequests(to, l, calls, port)
		return
	}
	for _, r := range to.routes {
		l.Routes = append(l.Routes, r.Route)
	}
	for i, r := range to.routes { // when it is known whether they go by server names
		if !r.Refuse {
			l.Routes[i].Upstream = im.use(r.to, l, calls, port)
		}
	}
	if to.rest == nil {
		return
	}
	l.Upstream = im.use(to.rest, l, calls, port)
	for n := len(l.Routes) - 1; n >= 0 && l.Routes[n].Upstream == l.Upstream; n-- {
		l.Routes = l.Routes[:n]
	}
	if len(l.Routes) == 0 {
		l.Routes = nil
	}
}

// leadRequests writes the routes of a listener for web sites and MQTT over WebSocket. Its upstream would be for MQTT without a request, which HAProxy refuses.
func (im *importer) leadRequests(to leading, l *configs.Listener, calls callKind, port int) {
	if to.rest != nil {
		to.routes = append(to.routes, routed{Route: convert.AnyClient(), to: to.rest})
	}
	for _, r := range im.brokersFirst(to.routes) {
		as := *l // what the endpoints speak
		switch as.Protocol = "http"; {
		case im.webSocket(r.to):
			as.Protocol, r.Protocol = "mqtt_ws", "mqtt_ws"
		case r.Host == nil && r.HostFile == "" && r.Path == nil:
			r.Protocol = "http"
		}
		if !r.Refuse {
			r.Upstream = im.use(r.to, &as, calls, port)
		}
		l.Routes = append(l.Routes, r.Route)
	}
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
func (im *importer) leading(f *section, l *configs.Listener) leading {
	now := leading{rest: im.fallback(f)}
	if now.rest.refuses() {
		now.rest = nil
	}
	r := ruleReader{importer: im, listener: l, section: f}
	for _, line := range slices.Backward(f.own("use_backend")) {
		if strings.Contains(line.arg(1), "%[") {
			now = im.mapped(line, l, now)
			continue
		}
		to := im.backends[line.arg(1)]
		if to.refuses() {
			continue // see ruleReader.backends
		}
		if to == nil || len(im.servers(to, 1)) == 0 && len(to.own("server-template")) == 0 {
			im.note(line, "there is no backend %s with a server that can be carried over: its clients go %s", convert.Shown(line.arg(1)), now.name())
			continue
		}
		c := r.condition(line, line.words[min(2, len(line.words)):])
		who, excludes, unclear := im.clientsOf(c, to, l)
		before := len(now.routes)
		if unclear == "" {
			now, unclear = now.with(who, to)
		}
		for i := before; excludes && i < len(now.routes); i++ {
			now.routes[i].noWebSocket = true
		}
		if unclear == "" {
			im.noteAssumed(line, c)
			im.noteCopied(rule{condition: c}, "the source of routes")
		}
		if unclear != "" {
			remedy := "give them a listener with an address of its own"
			if isShare(unclear) {
				remedy = "add an upstream for them, and a route with share, such as {share: 10%, upstream: NAME}"
			}
			im.note(line, "depends on %s, which mqedge cannot choose by: clients that HAProxy sends to %s go %s; %s",
				convert.Shown(unclear), convert.Shown(line.arg(1)), now.name(), remedy)
		}
	}
	return now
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
func (im *importer) noteAssumed(l *line, c condition) {
	for _, t := range c.tests() {
		switch {
		case t.text.wider:
			im.note(l, "mqedge has only patterns with *: it is %s now, which is for more texts than the expression", convert.Shown(strings.Join(t.text.patterns, ", ")))
		case t.text.cased:
			im.note(l, "mqedge distinguishes upper and lower case in paths: only requests for %s take this route", convert.Shown(strings.Join(t.text.patterns, ", ")))
		case t.counts:
			im.note(l, "mqedge does not choose by %s, and takes it for true: for servers that are used when the others fail, write them into the same upstream, with backup: true", convert.Shown(t.unknown))
		}
	}
}

// name returns where clients go for whom there is no route.
func (to leading) name() string {
	switch {
	case len(to.routes) > 0:
		return "where the rules after it say"
	case to.rest == nil:
		return "nowhere, they are refused"
	}
	return "to " + convert.Shown(to.rest.name)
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
		return to, "who is excepted"
	}
	for _, excepted := range c.routes {
		now.routes = append(now.routes, routed{Route: excepted, to: to.rest})
	}
	for _, r := range to.routes {
		for _, excepted := range c.routes {
			if both, ok := convert.Both(excepted, r.Route); ok {
				now.routes = append(now.routes, routed{Route: both, to: r.to})
			}
		}
	}
	return leading{now.routes, b}, ""
}

// clients are those that take one of the routes, or all except them.
type clients struct {
	routes []configs.Route
	except bool
}

// clients returns for whom a condition is true, or what it depends on if routes cannot say that.
func (c condition) clients(l *configs.Listener) (found clients, unclear string) {
	single := len(c.terms) == 1 && len(c.terms[0]) == 1
	if single && c.terms[0][0].not != c.unless {
		found.routes, unclear = c.terms[0][0].routes(l, false)
		found.except = true
		if len(found.routes) == 0 && unclear == "" { // nobody is excepted
			return clients{routes: []configs.Route{convert.AnyClient()}}, ""
		}
		return found, unclear
	}
	if c.unless && !single {
		return found, "several conditions after unless"
	}
	for _, term := range c.terms {
		all := []configs.Route{convert.AnyClient()}
		for _, literal := range term {
			alternatives, unclear := literal.routes(l, literal.not && !single)
			if unclear != "" {
				return found, unclear
			}
			var narrower []configs.Route
			for _, a := range all {
				for _, b := range alternatives {
					if both, ok := convert.Both(a, b); ok {
						narrower = append(narrower, both)
					} else if a.Source == nil || b.Source == nil {
						return found, "two conditions of the same kind"
					}
				}
			}
			all = narrower
		}
		found.routes = append(found.routes, all...)
	}
	return found, ""
}

// routes returns routes for the clients of which a test is true, or with not those of which none is.
func (l literal) routes(listener *configs.Listener, not bool) (all []configs.Route, unclear string) {
	var from convert.Addresses
	texts := map[string]textTest{}
	for _, t := range l.tests {
		switch {
		case t.limit > 0:
			return nil, "a number of connections"
		case t.unknown == "":
			from = from.Or(t.from)
		case t.text.key != "" && !not && convert.Lacking(convert.TextRoute(t.text.key, []string{"*"}), listener) == "":
			texts[t.text.key] = texts[t.text.key].and(t.text)
		case t.usual && !not && !l.not:
			from = convert.Everyone()
		default:
			return nil, t.unknown
		}
	}
	if not {
		from = from.Not()
	}
	if from.Not().Empty() {
		return []configs.Route{convert.AnyClient()}, ""
	}
	if !from.Empty() {
		r := convert.AnyClient()
		r.Source = from.Prefixes()
		all = append(all, r)
	}
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		if t := texts[key]; t.patterns != nil {
			all = append(all, convert.TextRoute(key, t.patterns))
		}
		for _, file := range texts[key].files {
			all = append(all, convert.FileRoute(key, file))
		}
	}
	return all, ""
}
