package haproxy

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// importAccess imports who may connect, and with how many connections. It returns why the listener cannot be imported, or "".
//
// HAProxy's rules can test anything, but mqedge's allow and deny test only the client's address. So the importer evaluates the rules for
// all addresses, under [assumptions] about everything else, and adds a note where other assumptions would change the result.
func (im *importer) importAccess(d listenerDraft, backend *section, r *ruleReader) (why string) {
	frontend, first, l := d.frontend, d.binds[0], r.listener
	// The first pass fills r.tracked, because a rule with a connection limit may precede the rule that counts the connections.
	r.readRules(frontend, backend)
	r.secondPass = true
	peers, clients := r.readRules(frontend, backend)
	clients = r.separateRouteRules(clients)
	if !first.settings.acceptProxy && r.proxySenders.Empty() {
		r.writeDirectAccess(slices.Concat(peers, clients))
	} else {
		why = r.writeProxiedAccess(peers, clients, first, d.comments)
	}
	im.importBalancerOptions(d, backend, r)
	if len(r.headers) > 0 {
		l.RequestHeaders = r.headers
	}
	return why
}

// separateRouteRules returns the rules that fit the keys allow and deny, and saves those that need routes in r.routeRules.
func (r *ruleReader) separateRouteRules(lists ruleLists) (addressRules ruleLists) {
	for _, list := range lists {
		byAddress, byRoutes := r.split(list)
		addressRules = append(addressRules, byAddress)
		if len(byRoutes) > 0 {
			r.routeRules = append(r.routeRules, byRoutes)
		}
	}
	return addressRules
}

// readRules parses the rules of a listener, and records side effects such as track-sc in r. In the peers rules, src is always the TCP peer.
// In the clients rules, src is the address from the PROXY header, if there is one.
func (r *ruleReader) readRules(frontend, backend *section) (peers, clients ruleLists) {
	r.afterUnsupportedSetSrc, r.hostChanged = false, false
	clear(r.headers)
	peers = ruleLists{r.parseRules(frontend, "tcp-request", "connection")}
	r.connectionRules = peers
	clients = ruleLists{r.parseRules(frontend, "tcp-request", "session"), r.parseRules(frontend, "tcp-request", "content")}
	r.sessionAndContentRules = clients
	if frontend.http() {
		clients = append(clients, r.parseRules(frontend, "http-request"), r.parseRules(frontend, "redirect"))
	}
	r.importForwardFor(frontend)
	clients = append(clients, r.useBackendRefusals(frontend))
	r.hostChangedInFrontend = r.hostChanged
	if backend != frontend && !r.hasSeveralOrRewritingBackends {
		clients = append(clients, r.readBackendRules(backend)...)
	}
	return peers, clients
}

// useBackendRefusals returns the use_backend lines as access rules. A line refuses its clients if the listener cannot use its backend.
func (r *ruleReader) useBackendRefusals(f *section) ruleList {
	var list ruleList
	lenThroughLastRefusal := 0
	r.section = f
	for _, l := range f.ownLines("use_backend") {
		if _, isMap := r.importer.readMap(l); isMap {
			break // HAProxy tries no rule after an unconditional map.
		}
		if l.computesBackend() {
			continue // applyMap reports this line.
		}
		r.noteIfRefused(l, l.arg(1))
		next := rule{line: l, accept: r.canUse(r.importer.backends[l.arg(1)]), condition: r.parseCondition(l, l.from(2))}
		if list = append(list, next); !next.accept {
			lenThroughLastRefusal = len(list)
		}
	}
	return list[:lenThroughLastRefusal] // Trailing accepts change nothing.
}

// writeDirectAccess sets allow, deny and the per-address limit of a listener that gets no PROXY headers.
func (r *ruleReader) writeDirectAccess(lists ruleLists) {
	im, l := r.importer, r.listener
	served, assume := im.servedAddresses(lists)
	r.writeAccess(served, nil, lists)
	im.writePerIP(lists, assume, l)
}

// maxUncertainRules is how many rules that mqedge cannot evaluate get a note of their own. Each note evaluates all rules again.
const maxUncertainRules = 100

// servedAddresses returns the addresses that the rules accept, and the assumptions under which they do. It adds notes about the clients for
// whom the result may differ from HAProxy's.
func (im *importer) servedAddresses(lists ruleLists) (served convert.Addresses, assume assumptions) {
	assume = ordinaryClient() // No other connections, and each test has its most common result.
	served = lists.served(assume).definitely
	if served.Empty() {
		served, assume = lists.servedWithBestRequest()
	}
	var uncertain []rule
	var exprs []string
	for _, list := range lists {
		for _, r := range list {
			if about := r.nonAddressExprs(); about != nil {
				uncertain, exprs = append(uncertain, r), append(exprs, about...)
			}
		}
	}
	if uncertain == nil {
		return served, assume
	}
	servedInDoubt, refusedInDoubt := lists.possibleErrors(assume, exprs)
	if served.Empty() && !refusedInDoubt.Empty() {
		// A listener that refuses everybody is useless. So serve those whom HAProxy may accept, and report the risk.
		for _, r := range uncertain[:min(len(uncertain), maxUncertainRules)] {
			im.noteLooser(r.line, "HAProxy accepts only some clients, depending on %s, which mqedge cannot check, so all clients would be "+
				"served", convert.Quote(strings.Join(r.nonAddressExprs(), ", ")))
		}
		return refusedInDoubt, assume
	}
	if len(uncertain) > maxUncertainRules {
		im.noteDifference(uncertain[0].line, exprs, served, servedInDoubt, refusedInDoubt)
		return served, assume
	}
	for _, r := range uncertain {
		ruleServed, ruleRefused := lists.possibleErrors(assume, r.nonAddressExprs())
		im.noteDifference(r.line, r.nonAddressExprs(), served, ruleServed, ruleRefused)
		servedInDoubt, refusedInDoubt = servedInDoubt.Without(ruleServed), refusedInDoubt.Without(ruleRefused)
	}
	last := uncertain[len(uncertain)-1]
	im.noteDifference(last.line, last.nonAddressExprs(), served, servedInDoubt, refusedInDoubt) // These depend on several rules together.
	return served, assume
}

// servedWithBestRequest handles rules that accept only certain HTTP requests, such as "deny unless { path /mqtt }". It assumes that one
// test of the request is true, or that all are, and picks the assumption that serves the most addresses.
func (all ruleLists) servedWithBestRequest() (served convert.Addresses, assume assumptions) {
	var requestTests []string
	for _, list := range all {
		for _, r := range list {
			for _, t := range r.condition.tests() {
				if t.aboutRequest {
					requestTests = append(requestTests, t.nonAddressExpr)
				}
			}
		}
	}
	for i := range len(requestTests) + 1 {
		trueTests := requestTests
		if i < len(requestTests) {
			trueTests = requestTests[i : i+1]
		}
		if got := all.served(assumptions{assumedTrue: trueTests}).definitely; got.Size() > served.Size() {
			served, assume = got, assumptions{assumedTrue: trueTests}
		}
	}
	return served, assume
}

// nonAddressExprs returns the tests of a rule that the client's address does not decide, such as "path /mqtt".
func (r rule) nonAddressExprs() []string {
	var all []string
	for _, t := range r.condition.tests() {
		if t.nonAddressExpr != "" && !slices.Contains(all, t.nonAddressExpr) {
			all = append(all, t.nonAddressExpr)
		}
	}
	return all
}

// possibleErrors returns the addresses whose result depends on the tests in exprs. mqedge serves servedInDoubt although HAProxy may
// refuse them, and refuses refusedInDoubt although HAProxy may accept them.
func (all ruleLists) possibleErrors(assume assumptions, exprs []string) (servedInDoubt, refusedInDoubt convert.Addresses) {
	undecided := map[string]bool{}
	for _, text := range exprs {
		undecided[text] = true
	}
	for _, connections := range []int{0, math.MaxInt} { // Below and above every connection limit.
		assume.connections = connections
		withAssumedResults, withAnyResults := assume, assume
		withAssumedResults.undecided, withAnyResults.undecided = nil, undecided
		servedByMqedge := all.served(withAssumedResults).definitely
		servedByHAProxy := all.served(withAnyResults)
		servedInDoubt = servedInDoubt.Or(servedByMqedge.Without(servedByHAProxy.definitely))
		refusedInDoubt = refusedInDoubt.Or(servedByHAProxy.possibly.Without(servedByMqedge))
	}
	return servedInDoubt, refusedInDoubt
}

// noteDifference adds notes about the results of [ruleLists.possibleErrors].
func (im *importer) noteDifference(l *line, exprs []string, served, servedInDoubt, refusedInDoubt convert.Addresses) {
	about := convert.Quote(strings.Join(exprs, ", "))
	if !servedInDoubt.Empty() {
		who := "clients"
		if !served.Without(servedInDoubt).Empty() {
			who += " from " + servedInDoubt.Origin()
		}
		instead := ""
		if strings.Contains(about, "_rate") {
			instead = "; connect_rate limits the rate of a whole listener, and shares it fairly between the clients' networks"
		}
		im.noteLooser(l, "HAProxy refuses some %s, depending on %s, which mqedge cannot check, so it serves them%s", who, about, instead)
	}
	if !refusedInDoubt.Empty() {
		im.noteStricter(l, "HAProxy accepts some clients from %s, depending on %s, which mqedge cannot check, so it refuses them",
			refusedInDoubt.Origin(), about)
	}
}

// writeProxiedAccess is like writeDirectAccess for a listener that gets PROXY headers, and also sets proxy_protocol. It returns why the
// listener cannot be imported, or "".
func (r *ruleReader) writeProxiedAccess(peers, clients ruleLists, first bind, comments map[string]string) (why string) {
	im, l, senders := r.importer, r.listener, r.proxySenders
	acceptedPeers, _ := im.servedAddresses(peers)
	acceptedClients, assume := im.servedAddresses(clients)
	if onlySomeSend := !senders.Empty() && !senders.Not().Empty(); first.settings.acceptProxy && onlySomeSend {
		im.noteLooser(first.line, "accept-proxy requires a PROXY header from every peer, but proxy_protocol.trust lists only the peers of "+
			"the expect-proxy rule; mqedge refuses other peers if they send a header, and serves them if they do not")
	}
	if senders.Empty() {
		senders = convert.Everyone()
	}
	// mqedge has one list for clients with and without a PROXY header. So it loses those that HAProxy serves only through a load balancer.
	trust, served, lostClients, lossIsTolerable := convert.Access{Peers: acceptedPeers, Senders: senders, Clients: acceptedClients}.Listener()
	if !lossIsTolerable {
		return fmt.Sprintf("HAProxy accepts connections only from %s, whichever client the PROXY header names, but mqedge would also "+
			"serve other peers that send no header: block those with a firewall, replace the rule with expect-proxy layer4 if { src … } "+
			"for the load balancers, remove accept-proxy, and import again", acceptedPeers)
	}
	if !lostClients.Empty() {
		im.noteStricter(first.line,
			"HAProxy refuses direct connections from %s, but serves these addresses through a load balancer; mqedge "+
				"refuses them in both cases", lostClients)
	}
	r.writeAccess(served, peers, clients)
	im.writePerIP(clients, assume, l)
	if n, exempt := im.perIPLimit(peers, ordinaryClient()); n > 0 && (l.MaxConnectionsPerIP == 0 || n < l.MaxConnectionsPerIP) {
		l.MaxConnectionsPerIP = n
		im.noteLooser(first.line, "HAProxy counts the connections of each load balancer, but mqedge applies max_connections_per_ip %d to "+
			"each client behind it", n)
		if !exempt.Empty() {
			im.noteStricter(first.line,
				"HAProxy exempts connections from %s from this limit, but mqedge applies it to the clients behind them",
				exempt)
		}
	}
	if trust.Empty() {
		return ""
	}
	p := configs.DefaultProxyProtocol()
	p.Trust = trust.Prefixes()
	if trustsHalfOrMore := trust.Most(); trustsHalfOrMore {
		comments[".proxy_protocol.trust"] = "dangerous: list only your load balancers"
		im.note(first.line, "accept-proxy trusts the PROXY header of every peer, so anybody could claim any address: "+
			"list only your load balancers in proxy_protocol.trust; other peers are then served without a header")
	}
	l.ProxyProtocol = &p
	return ""
}
