package haproxy

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// access imports who may connect, and with how many connections. It returns why the listener cannot be imported, if that is so.
func (im *importer) access(d listenerDraft, b *section, r *ruleReader) (why string) {
	f, first, l := d.frontend, d.binds[0], r.listener
	r.lists(f, b) // first pass: a rule with a limit may precede the one that counts connections
	r.secondPass = true
	peers, clients := r.lists(f, b)
	clients = r.byAddress(clients)
	if !first.like.proxy && r.senders.Empty() {
		r.serve(slices.Concat(peers, clients))
	} else {
		why = r.behindProxy(peers, clients, first, d.comments)
	}
	im.requests(d, b, r)
	if len(r.headers) > 0 {
		l.RequestHeaders = r.headers
	}
	return why
}

// byAddress returns the part of the lists that depends on addresses, and keeps the rest for routes.
func (r *ruleReader) byAddress(lists ruleLists) (kept ruleLists) {
	for _, list := range lists {
		byAddress, byRoutes := r.split(list)
		kept = append(kept, byAddress)
		if len(byRoutes) > 0 {
			r.refusals = append(r.refusals, byRoutes)
		}
	}
	return kept
}

// lists returns the rules about connections, whose src is always the peer, and the others, whose src is the client of a PROXY header.
func (r *ruleReader) lists(f, b *section) (peers, clients ruleLists) {
	r.changed, r.hostChanged = false, false
	clear(r.headers)
	peers = ruleLists{r.list(f, "tcp-request", "connection")}
	r.peers = peers
	clients = ruleLists{r.list(f, "tcp-request", "session"), r.list(f, "tcp-request", "content")}
	r.earlyRules = clients
	if f.http() {
		clients = append(clients, r.list(f, "http-request"), r.list(f, "redirect"))
	}
	r.forwardFor(f)
	clients = append(clients, r.backends(f))
	r.hostChangedInFrontend = r.hostChanged
	if b != f && !r.routed {
		clients = append(clients, r.ofBackend(b)...)
	}
	return peers, clients
}

// backends returns use_backend rules as rules that accept or refuse: see [ruleReader.serves].
func (r *ruleReader) backends(f *section) ruleList {
	var list ruleList
	lastRefusal := 0
	r.section = f
	for _, l := range f.own("use_backend") {
		if _, isMap := r.importer.readMap(l); isMap {
			break // No client gets to the later rules.
		}
		if strings.Contains(l.arg(1), "%[") {
			continue
		}
		r.noteRefused(l, l.arg(1))
		next := rule{line: l, accept: r.serves(r.importer.backends[l.arg(1)]), condition: r.condition(l, l.from(2))}
		if list = append(list, next); !next.accept {
			lastRefusal = len(list)
		}
	}
	return list[:lastRefusal]
}

// serve writes the result of rules about the client.
func (r *ruleReader) serve(lists ruleLists) {
	im, l := r.importer, r.listener
	served, s := im.decide(lists)
	r.writeAccess(served, nil, lists)
	im.writePerIP(lists, s, l)
}

// maxDoubts is how many rules that mqedge cannot evaluate get a note of their own. Each takes another look at all rules.
const maxDoubts = 100

// decide returns the clients that the rules accept, as far as mqedge can evaluate them, and adds notes about those for whom the result may
// differ.
func (im *importer) decide(lists ruleLists) (served convert.Addresses, s situation) {
	served = lists.served(s).surely
	if served.Empty() {
		served, s = lists.asking()
	}
	var doubts []rule
	var unknown []string
	for _, list := range lists {
		for _, r := range list {
			if about := r.unknown(); about != nil {
				doubts, unknown = append(doubts, r), append(unknown, about...)
			}
		}
	}
	if doubts == nil {
		return served, s
	}
	in, out := lists.uncertain(s, unknown)
	if served.Empty() && !out.Empty() { // Such a listener would be useless, so the operator has to decide.
		for _, r := range doubts[:min(len(doubts), maxDoubts)] {
			im.noteLooser(r.line, "HAProxy accepts only some clients, depending on %s, which mqedge cannot check, so all clients would be "+
				"served", convert.Quote(strings.Join(r.unknown(), ", ")))
		}
		return out, s
	}
	if len(doubts) > maxDoubts {
		im.noteDifference(doubts[0].line, unknown, served, in, out)
		return served, s
	}
	for _, r := range doubts {
		alsoIn, alsoOut := lists.uncertain(s, r.unknown())
		im.noteDifference(r.line, r.unknown(), served, alsoIn, alsoOut)
		in, out = in.Without(alsoIn), out.Without(alsoOut)
	}
	last := doubts[len(doubts)-1]
	im.noteDifference(last.line, last.unknown(), served, in, out) // decided by several rules together
	return served, s
}

// asking finds the properties that HTTP requests need if the rules accept no others: a single one if that is enough, such as a path.
func (all ruleLists) asking() (served convert.Addresses, s situation) {
	var requests []string
	for _, list := range all {
		for _, r := range list {
			for _, t := range r.condition.tests() {
				if t.request {
					requests = append(requests, t.unknown)
				}
			}
		}
	}
	for i := range len(requests) + 1 {
		asked := requests
		if i < len(requests) {
			asked = requests[i : i+1]
		}
		if got := all.served(situation{asked: asked}).surely; got.Size() > served.Size() {
			served, s = got, situation{asked: asked}
		}
	}
	return served, s
}

// unknown returns the conditions of a rule that mqedge cannot evaluate.
func (r rule) unknown() []string {
	var all []string
	for _, t := range r.condition.tests() {
		if t.unknown != "" && !slices.Contains(all, t.unknown) {
			all = append(all, t.unknown)
		}
	}
	return all
}

// uncertain returns who is accepted although HAProxy may refuse them, depending on unknown tests, and who is refused although it may accept
// them.
func (all ruleLists) uncertain(s situation, unknown []string) (in, out convert.Addresses) {
	open := map[string]bool{}
	for _, text := range unknown {
		open[text] = true
	}
	for _, s.connections = range []int{0, math.MaxInt} {
		s.open = nil
		served := all.served(s).surely
		s.open = open
		may := all.served(s)
		in, out = in.Or(served.Without(may.surely)), out.Or(may.perhaps.Without(served))
	}
	return in, out
}

// noteDifference adds a note about the clients for whom the result may differ from HAProxy, because of unknown tests.
func (im *importer) noteDifference(l *line, unknown []string, served, in, out convert.Addresses) {
	about := convert.Quote(strings.Join(unknown, ", "))
	if !in.Empty() {
		who := "clients"
		if !served.Without(in).Empty() {
			who += " from " + in.Origin()
		}
		instead := ""
		if strings.Contains(about, "_rate") {
			instead = "; connect_rate limits the rate of a whole listener, and shares it fairly between the clients' networks"
		}
		im.noteLooser(l, "HAProxy refuses some %s, depending on %s, which mqedge cannot check, so it serves them%s", who, about, instead)
	}
	if !out.Empty() {
		im.noteStricter(l, "HAProxy accepts some clients from %s, depending on %s, which mqedge cannot check, so it refuses them",
			out.Origin(), about)
	}
}

// behindProxy writes the result of rules if peers send a PROXY header.
func (r *ruleReader) behindProxy(peers, clients ruleLists, first bind, comments map[string]string) (why string) {
	im, l, senders := r.importer, r.listener, r.senders
	accepted, _ := im.decide(peers)
	served, asked := im.decide(clients)
	if first.like.proxy && !senders.Empty() && !senders.Not().Empty() {
		im.noteLooser(first.from, "accept-proxy requires a PROXY header from every peer, but proxy_protocol.trust lists only the peers of "+
			"the expect-proxy rule; mqedge refuses other peers if they send a header, and serves them if they do not")
	}
	if senders.Empty() {
		senders = convert.Everyone()
	}
	trust, served, refused, ok := convert.Access{Peers: accepted, Senders: senders, Clients: served}.Listener()
	if !ok {
		return fmt.Sprintf("HAProxy accepts connections only from %s, whichever client the PROXY header names, but mqedge would also "+
			"serve other peers that send no header: block those with a firewall, replace the rule with expect-proxy layer4 if { src … } "+
			"for the load balancers, remove accept-proxy, and import again", accepted)
	}
	if !refused.Empty() {
		im.noteStricter(first.from,
			"HAProxy refuses direct connections from %s, but serves these addresses through a load balancer; mqedge "+
				"refuses them in both cases", refused)
	}
	r.writeAccess(served, peers, clients)
	im.writePerIP(clients, asked, l)
	if n, exempt := im.perIP(peers, situation{}); n > 0 && (l.MaxConnectionsPerIP == 0 || n < l.MaxConnectionsPerIP) {
		l.MaxConnectionsPerIP = n
		im.noteLooser(first.from, "HAProxy counts the connections of each load balancer, but mqedge applies max_connections_per_ip %d to "+
			"each client behind it", n)
		if !exempt.Empty() {
			im.noteStricter(first.from,
				"HAProxy exempts connections from %s from this limit, but mqedge applies it to the clients behind them",
				exempt)
		}
	}
	if trust.Empty() {
		return ""
	}
	p := configs.DefaultProxyProtocol()
	p.Trust = trust.Prefixes()
	if trust.Most() {
		comments[".proxy_protocol.trust"] = "dangerous: list only your load balancers"
		im.note(first.from, "accept-proxy trusts the PROXY header of every peer, so anybody could claim any address: "+
			"list only your load balancers in proxy_protocol.trust; other peers are then served without a header")
	}
	l.ProxyProtocol = &p
	return ""
}
