package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

const (
	believesAll = "trusts the forwarded address from every peer, so anybody could claim any address: "
	// onlyBalancers is a note because allow applies to the clients that load balancers name, and not to the load balancers.
	onlyBalancers = "the rules refuse most peers but accept the load balancers %s, while mqedge's allow applies to their clients: " +
		"if no other rule tests src, block the refused peers with a firewall, then list the load balancers in " +
		"websocket.trust_forwarded and remove allow"
	hidesLocalClients = "routes test src, so forwardfor except is skipped, and the clients of a proxy on this host would appear as " +
		"127.0.0.1; " + convert.LoopbackACL + ". If there is no such proxy, remove except and its address. If it writes X-Forwarded-For, " +
		"and the rules should test its clients' addresses, make `http-request set-src hdr(x-forwarded-for) if { src 127.0.0.1 }` " +
		"the first http-request rule. Then import again"
)

// requests imports what a frontend in mode http has for load balancers in front of it. The access rules must have been read.
func (im *importer) requests(d listenerDraft, b *section, r *ruleReader) {
	f, l := d.frontend, r.listener
	if !readsHeaders(l) {
		return
	}
	if readsRequests(l) {
		im.healthPath(f, l)
	} else if uri := f.last("monitor-uri"); uri != nil && !r.shared {
		im.noteStricter(uri, "skipped, because a listener with protocol grpc has no health check path: check /readyz at admin.bind")
	}
	trusted, served := r.forwarders, allowedBy(l)
	for _, s := range []*section{f, b} {
		line := s.last("option", "forwardfor")
		if line == nil || !s.on("forwardfor") {
			continue
		}
		switch except := im.except(line).And(r.admitted); {
		case except.Empty():
		case served.Not().Most():
			im.noteStricter(line, onlyBalancers, except)
		default:
			trusted = trusted.Or(except)
			*d.excepted = d.excepted.Or(except.Without(r.forwarders))
		}
	}
	l.WebSocket.TrustForwarded = trusted.Prefixes()
}

// distrustExcepted removes the peers of option forwardfor except from trust_forwarded if routes test addresses. HAProxy tests such a peer
// itself, whereas its X-Forwarded-For would choose the route in mqedge.
func (im *importer) distrustExcepted(d listenerDraft, l *configs.Listener) {
	bySource := func(r configs.Route) bool { return r.Source != nil || r.SourceFile != "" }
	if d.excepted.Empty() || !slices.ContainsFunc(l.Routes, bySource) {
		return
	}
	l.WebSocket.TrustForwarded = convert.From(l.WebSocket.TrustForwarded...).Without(*d.excepted).Prefixes()
	exceptsLocalhost := !d.excepted.And(convert.From(netip.MustParsePrefix("127.0.0.1/32"))).Empty()
	if exceptsLocalhost { // The protocol does not matter, because an http listener can also lead to brokers.
		im.noteLooser(d.binds[0].from, hidesLocalClients)
		return
	}
	im.lost(d.binds[0].from, "forwardfor except", "forwardfor except is skipped, because peers in %s could use X-Forwarded-For to get "+
		"past the routes that test src; if one of them is a proxy, the endpoints now see its address instead of its clients', so "+
		"check their access rules; %s", *d.excepted, convert.LoopbackACL)
}

// allowedBy returns the clients that pass allow and deny of a listener.
func allowedBy(l *configs.Listener) convert.Addresses {
	served := convert.Everyone()
	if l.Allow != nil {
		served = convert.From(l.Allow...)
	}
	return served.Without(convert.From(l.Deny...))
}

// readsHeaders reports whether clients of a listener send HTTP requests or gRPC calls.
func readsHeaders(l *configs.Listener) bool { return readsRequests(l) || l.Protocol == "grpc" }

// readsRequests reports whether clients of a listener send HTTP requests.
func readsRequests(l *configs.Listener) bool {
	return l.Protocol == "mqtt_ws" || l.Protocol == "http" || l.Protocol == "auto"
}

// except returns the peers whose X-Forwarded-For HAProxy leaves as it is. For others it writes the field itself, as mqedge does.
func (im *importer) except(l *line) (peers convert.Addresses) {
	for i, word := range l.words {
		switch value := l.arg(i + 1); word {
		case "except":
			p, ok := network(value)
			if !ok {
				im.noteStricter(l, "skipped, because %s is not an IP address or a range", convert.Quote(value))
			}
			peers = convert.From(p...)
		case "if-none":
			im.noteStricter(l, "if-none "+believesAll+"list only your load balancers in websocket.trust_forwarded, and only if access "+
				"rules should test their clients' addresses instead of theirs")
		}
	}
	return peers
}

// healthPath imports monitor-uri.
func (im *importer) healthPath(f *section, l *configs.Listener) {
	uri := f.last("monitor-uri")
	if uri == nil {
		return
	}
	if !isPath(uri.arg(1)) {
		im.noteStricter(uri, "skipped, because %s is not a path without a query string", convert.Quote(uri.arg(1)))
		return
	}
	if other := l.WebSocket.HealthPath; other != "" && other != uri.arg(1) {
		im.noteStricter(uri, "skipped, because a listener has only one health check path, here %s", other)
		return
	}
	l.WebSocket.HealthPath = uri.arg(1)
	for _, fail := range f.own("monitor", "fail") {
		im.note(fail, "skipped, because mqedge decides itself: "+
			"websocket.health_path returns 503 while mqedge drains, is short of memory or has no endpoint")
	}
}

func isPath(text string) bool {
	return strings.HasPrefix(text, "/") && !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' || c == '?' || c == '#' })
}

// answersHealth reports whether a rule answers the health checks of load balancers, and imports it.
func (r *ruleReader) answersHealth(action string, args []string, c condition) bool {
	status := slices.Index(args, "status")
	if !readsRequests(r.listener) || action != "return" || status >= 0 && at(args, status+1) != "200" {
		return false
	}
	path := c.path()
	if !isPath(path) {
		return false
	}
	r.listener.WebSocket.HealthPath = path
	return true
}

// path returns the path for whose requests alone the condition is true, or "".
func (c condition) path() string {
	if c.unless || len(c.terms) != 1 || len(c.terms[0]) != 1 || c.terms[0][0].not || len(c.terms[0][0].tests) != 1 {
		return ""
	}
	words := strings.Fields(c.terms[0][0].tests[0].unknown)
	if len(words) != 2 || words[0] != "path" && words[0] != "path_beg" {
		return ""
	}
	return words[1]
}

// forwards imports a rule by which X-Forwarded-For or Forwarded names the client. It returns false for other rules.
func (r *ruleReader) forwards(before ruleList, l *line, args, words []string) bool {
	if !readsHeaders(r.listener) || !strings.Contains(strings.ToLower(strings.Join(args, " ")), "forwarded") {
		return false
	}
	if r.routed && r.section.kind == "backend" { // trust_forwarded would be for all routes
		return false
	}
	trusts := rule{line: l, condition: r.condition(l, words)}
	peers := trusts.condition.holds(situation{}).surely
	accepted := append(slices.Clone(r.peers), before).served(situation{}).surely
	switch {
	case peers.Most():
		r.changed = true
		r.importer.noteStricter(l, believesAll+"limit this rule to your load balancers with if { src … }, and import again")
	case accepted.Not().Most():
		r.changed = true
		r.importer.noteLooser(l, onlyBalancers, peers)
	default:
		r.importer.noteCopied(trusts, "websocket.trust_forwarded")
		r.forwarders = r.forwarders.Or(peers.And(accepted).And(r.earlyRules.undecided().perhaps))
		if r.routesRestrict(r.forwarders.And(peers), append(slices.Clone(r.earlyRules), before)) {
			r.importer.noteLooser(l, "earlier rules refuse some requests from %s by the peer's own address, but mqedge would test the "+
				"forwarded one: if you want that, test src only in http-request rules after this one, and import again", peers)
		}
	}
	return true
}

// routesRestrict reports whether rules that become routes by source refuse some requests of the peers.
func (r *ruleReader) routesRestrict(peers convert.Addresses, lists ruleLists) bool {
	bySource := func(each rule) bool {
		return (each.accept || r.needsRoutes(each)) && slices.ContainsFunc(each.condition.tests(), test.ofAddresses)
	}
	return slices.ContainsFunc(slices.Concat(lists...), bySource) && !peers.Without(lists.undecided().surely).Empty()
}
