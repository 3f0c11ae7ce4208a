package haproxy

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// Behind an HTTP load balancer, the TCP peer is the balancer, and X-Forwarded-For names the client. HAProxy's rules test the peer's address
// until a set-src rule replaces it. For a peer in websocket.trust_forwarded, all of mqedge's rules test the forwarded address.

const (
	trustsAllNote = "trusts the forwarded address from every peer, so anybody could claim any address: "
	// onlyBalancersNote is for rules that refuse most peers, but accept the load balancers. mqedge's allow tests the forwarded address,
	// so it would refuse the balancers' clients.
	onlyBalancersNote = "the rules refuse most peers but accept the load balancers %s, while mqedge's allow applies to their clients: " +
		"if no other rule tests src, block the refused peers with a firewall, then list the load balancers in " +
		"websocket.trust_forwarded and remove allow"
	localProxyNote = "routes test src, so forwardfor except is skipped, and web servers would see the clients of a proxy on this host " +
		"as 127.0.0.1, which they may trust. If there is no such proxy, remove except and its address. If it writes X-Forwarded-For, " +
		"and the rules should test its clients' addresses, make `http-request set-src hdr(x-forwarded-for) if { src 127.0.0.1 }` " +
		"the first http-request rule. Then import again"
)

// importBalancerOptions imports monitor-uri and option forwardfor, which serve HTTP load balancers in front of the listener. The access
// rules must have been read.
func (im *importer) importBalancerOptions(d listenerDraft, b *section, r *ruleReader) {
	f, l := d.frontend, r.listener
	if !readsHeaders(l) {
		return
	}
	if readsRequests(l) {
		im.healthPath(f, l)
	} else if uri := f.last("monitor-uri"); uri != nil && !r.sharedWithGRPC {
		im.noteStricter(uri, "skipped, because a listener with protocol grpc has no health check path: check /readyz at admin.bind")
	}
	trusted, allowedByInlineLists := r.setSrcPeers, allowedBy(l) // Unlike r.admitted, allowedBy ignores allow_file and deny_file.
	for _, s := range []*section{f, b} {
		line := s.last("option", "forwardfor")
		if line == nil || !s.hasOption("forwardfor") {
			continue
		}
		switch except := im.parseForwardForExcept(line).And(r.admitted); {
		case except.Empty():
		case refusesMost(allowedByInlineLists):
			im.noteStricter(line, onlyBalancersNote, except)
		default:
			trusted = trusted.Or(except)
			*d.exceptedPeers = d.exceptedPeers.Or(except.Without(r.setSrcPeers))
		}
	}
	l.WebSocket.TrustForwarded = trusted.Prefixes()
}

// distrustExceptedPeers removes the peers of "option forwardfor except" from trust_forwarded if routes test addresses. HAProxy's rules see
// such a peer's own address, whereas mqedge's routes would see its X-Forwarded-For.
func (im *importer) distrustExceptedPeers(d listenerDraft, l *configs.Listener) {
	bySource := func(r configs.Route) bool { return r.Source != nil || r.SourceFile != "" }
	if d.exceptedPeers.Empty() || !slices.ContainsFunc(l.Routes, bySource) {
		return
	}
	l.WebSocket.TrustForwarded = convert.From(l.WebSocket.TrustForwarded...).Without(*d.exceptedPeers).Prefixes()
	exceptsLocalhost := !d.exceptedPeers.And(convert.From(netip.MustParsePrefix("127.0.0.1/32"))).Empty()
	if exceptsLocalhost && l.Protocol != "mqtt_ws" { // Only for a WebSocket does mqedge hide that address.
		im.noteLooser(d.binds[0].line, localProxyNote)
		return
	}
	im.noteLost(d.binds[0].line, "forwardfor except", "forwardfor except is skipped, because peers in %s could use X-Forwarded-For to get "+
		"past the routes that test src; if one of them is a proxy, the endpoints now see its address instead of its clients', so "+
		"check their access rules", *d.exceptedPeers)
}

// refusesMost reports whether at least half of all IPv4 or IPv6 addresses are missing from served.
func refusesMost(served convert.Addresses) bool { return served.Not().Most() }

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

// parseForwardForExcept returns the peers whose X-Forwarded-For HAProxy keeps. For others it writes the field, as mqedge does.
func (im *importer) parseForwardForExcept(l *line) (peers convert.Addresses) {
	for i, word := range l.words {
		switch value := l.arg(i + 1); word {
		case "except":
			p, ok := parseNetwork(value)
			if !ok {
				im.noteStricter(l, "skipped, because %s is not an IP address or a range", convert.Quote(value))
			}
			peers = convert.From(p...)
		case "if-none":
			im.noteStricter(l, "if-none "+trustsAllNote+"list only your load balancers in websocket.trust_forwarded, and only if access "+
				"rules should test their clients' addresses instead of theirs")
		}
	}
	return peers
}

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
	for _, fail := range f.ownLines("monitor", "fail") {
		im.note(fail, "skipped, because mqedge decides itself: "+
			"websocket.health_path returns 503 while mqedge drains, is short of memory or has no endpoint")
	}
}

func isPath(text string) bool {
	return strings.HasPrefix(text, "/") && !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' || c == '?' || c == '#' })
}

// importAsHealthPath sets health_path and returns true if a rule answers the health checks of load balancers. A listener has only one such
// path, and /.well-known is for other purposes, such as ACME challenges.
func (r *ruleReader) importAsHealthPath(each rule, args []string) bool {
	status := slices.Index(args, "status")
	if !readsRequests(r.listener) || each.action != "return" || status >= 0 && wordAt(args, status+1) != "200" {
		return false
	}
	path, isPrefix := each.condition.solePath()
	isTaken := r.listener.WebSocket.HealthPath != "" && r.listener.WebSocket.HealthPath != path
	if !isPath(path) || isTaken || strings.HasPrefix(path, "/.well-known") {
		return false
	}
	r.listener.WebSocket.HealthPath = path
	if isPrefix {
		r.importer.noteStricter(each.line, "%s becomes websocket.health_path, which is an exact path, so longer ones are refused", path)
	}
	if hasOwnResponse(args) {
		r.importer.noteLost(each.line, "this response", "%s becomes websocket.health_path, where mqedge sends its own response", path)
	}
	return true
}

// hasOwnResponse reports whether the arguments of a return rule give the response a header, or another body than "ok".
func hasOwnResponse(args []string) bool {
	for i, word := range args {
		isOtherText := (word == "string" || word == "lf-string") && !strings.EqualFold(wordAt(args, i+1), "ok")
		if isOtherText || slices.Contains([]string{"file", "lf-file", "errorfile", "errorfiles", "hdr"}, word) {
			return true
		}
	}
	return false
}

// solePath returns PATH if the whole condition is "if { path PATH }", also with path_beg, and otherwise "".
func (c condition) solePath() (path string, isPrefix bool) {
	isSingleTest := len(c.terms) == 1 && len(c.terms[0]) == 1 && len(c.terms[0][0].tests) == 1
	if !isSingleTest || c.unless || c.terms[0][0].negated {
		return "", false
	}
	words := strings.Fields(c.terms[0][0].tests[0].nonAddressExpr)
	if len(words) != 2 || words[0] != "path" && words[0] != "path_beg" {
		return "", false
	}
	return words[1], words[0] == "path_beg"
}

// importSetSrc imports a rule such as "http-request set-src hdr(x-forwarded-for) if { src 10.0.0.0/8 }", whose peers go into
// websocket.trust_forwarded. It returns false for other uses of set-src.
func (r *ruleReader) importSetSrc(earlierHTTPRules ruleList, l *line, args, conditionWords []string) bool {
	if !readsHeaders(r.listener) || !strings.Contains(strings.ToLower(strings.Join(args, " ")), "forwarded") {
		return false
	}
	if r.hasSeveralOrRewritingBackends && r.section.kind == "backend" { // trust_forwarded would affect all routes.
		return false
	}
	setSrc := rule{line: l, condition: r.parseCondition(l, conditionWords)}
	assume := ordinaryClient() // Tests of anything but the address get their most common result.
	trusted := setSrc.condition.trueFor(assume).definitely
	acceptedPeers := append(slices.Clone(r.connectionRules), earlierHTTPRules).served(assume).definitely
	switch {
	case trusted.Most(): // The rule trusts at least half of all IPv4 or IPv6 addresses.
		r.afterUnsupportedSetSrc = true
		r.importer.noteStricter(l, trustsAllNote+"limit this rule to your load balancers with if { src … }, and import again")
	case refusesMost(acceptedPeers): // Without set-src, every client of an accepted balancer is served.
		r.afterUnsupportedSetSrc = true
		r.importer.noteLooser(l, onlyBalancersNote, trusted)
	default:
		r.importer.noteCopiedAddresses(setSrc, "websocket.trust_forwarded")
		// Do not trust a peer that earlier rules refuse whatever it sends, because mqedge would no longer test its address.
		alwaysRefused := r.sessionAndContentRules.servedOverAllRequests().possibly.Not()
		r.setSrcPeers = r.setSrcPeers.Or(trusted.And(acceptedPeers).Without(alwaysRefused))
		rulesBeforeSetSrc := append(slices.Clone(r.sessionAndContentRules), earlierHTTPRules)
		if r.routesRestrict(r.setSrcPeers.And(trusted), rulesBeforeSetSrc) {
			r.importer.noteLooser(l, "earlier rules refuse some requests from %s by the peer's own address, but mqedge would test the "+
				"forwarded one: if you want that, test src only in http-request rules after this one, and import again", trusted)
		}
	}
	return true
}

// routesRestrict reports whether the rules may refuse some requests of the peers, and one of them becomes a route that tests the address,
// as "deny if { src 10.0.0.1 } { path /admin }" does.
func (r *ruleReader) routesRestrict(peers convert.Addresses, lists ruleLists) bool {
	becomesSourceRoute := func(each rule) bool {
		mayBecomeRoute := each.accept || r.needsRoutes(each) // An accept exempts clients from later refusing routes.
		return mayBecomeRoute && slices.ContainsFunc(each.condition.tests(), aclTest.dependsOnAddress)
	}
	if !slices.ContainsFunc(slices.Concat(lists...), becomesSourceRoute) {
		return false
	}
	alwaysServed := lists.servedOverAllRequests().definitely
	return !peers.Without(alwaysServed).Empty()
}
