package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// recordOriginals records each server of a block, imported or not, with [convert.Draft.Account]. These records produce the table that shows
// what has become of each nginx port, and fail the import if a server is lost that leads to a broker or to EMQX's gRPC hook servers.
// Call it after importing the block, and before the next block replaces im.upstreamBlocks.
func (im *importer) recordOriginals(block *directive) {
	var outer []*directive // The outer directives whose notes concern these servers.
	for at := block; at != nil; at = at.parent {
		for _, d := range im.inheritable(at) {
			isUnreadInclude := d.readFailure != ""
			concernsOtherServers := d.name == "mail" || isUnreadInclude && d.isTopLevel()
			if !concernsOtherServers {
				outer = append(outer, d)
			}
		}
	}
	for _, server := range block.named("server") {
		o := convert.Original{At: server.place(), Sockets: socketsOf(server)}
		// The table attributes each note within o.Scope to this server's ports.
		inherited := slices.DeleteFunc(slices.Clone(outer), server.overridesLostFeature)
		for _, d := range slices.Concat(inherited, []*directive{server}, im.referencedBlocks(server), server.denyLists) {
			o.Scope = append(o.Scope, d.span())
		}
		switch s := im.sites[server]; {
		case block.name == "stream":
			o.Broker = im.streamMayReachBroker(server, o.Sockets)
		case block.name == "http":
			// Any WebSocket may carry MQTT, whatever its path and port. After a wrong guess, the operator only needs --accept-left-out.
			mayCarryMQTT := func(l *directive) bool {
				return !has(l, "return") && (im.mayReachBroker(l) || passesUpgrades(l) && !refusesAll(l))
			}
			brokers := slices.DeleteFunc(locations(server), func(l *directive) bool { return !mayCarryMQTT(l) })
			imported := s.proxyingLocations()
			onlyRedirects := len(s.routes) > 0 && s.routes[0].location == server
			hooks, reachable := s.hookLocations(), !refusesAll(server) && !s.unreachable && !onlyRedirects
			o.Broker, o.Hooks = reachable && len(brokers) > 0, reachable && len(hooks) > 0
			notImported := func(l *directive) bool { return !slices.Contains(imported, l) }
			o.Cut = slices.ContainsFunc(append(brokers, hooks...), notImported) // Cut means that such a location was dropped.
		}
		im.Account(o)
	}
}

// overridesLostFeature reports whether a server has its own value for an outer directive that mqedge may lack, such as limit_rate. The note
// about the outer directive then does not concern this server's ports.
func (d *directive) overridesLostFeature(outer *directive) bool {
	r, _ := outer.effectRow() // From the table in directives.go.
	someValuesAreLost := outer.name == "proxy_bind" || outer.name == "grpc_bind"
	mayBeLost := r.effect == featureLost || someValuesAreLost
	return mayBeLost && has(d, outer.name)
}

func socketsOf(server *directive) (all []convert.Socket) {
	if !has(server, "listen") && server.section() == inHTTP {
		return []convert.Socket{{At: server.place(), Addresses: []string{defaultListen}}}
	}
	for _, d := range server.named("listen") {
		if len(d.args) > 0 {
			udp := slices.Contains(d.args, "udp") || slices.Contains(d.args, "quic")
			all = append(all, convert.Socket{At: d.place(), Addresses: listenBinds(d), UDP: udp})
		}
	}
	return all
}

// span returns the range of order numbers that a directive and its content occupy.
func (d *directive) span() convert.Span {
	last := d
	for len(last.block) > 0 {
		last = last.block[len(last.block)-1]
	}
	return convert.Span{First: d.order, Last: last.order}
}

// referencedBlocks returns the upstreams and the definitions of variables that a directive or its block uses, also through each other.
func (im *importer) referencedBlocks(from *directive) (found []*directive) {
	seen := map[*directive]bool{nil: true}
	var visit func(d *directive)
	visit = func(d *directive) {
		used := slices.Clone(d.upstreams)
		for _, arg := range d.args {
			for _, name := range anyVariable.FindAllString(arg, -1) {
				if definition := im.variables[variable(name)]; definition != nil {
					used = append(used, definition.directive)
				}
			}
		}
		for _, u := range used {
			if !seen[u] {
				seen[u], found = true, append(found, u)
				if u.name != "upstream" {
					visit(u)
				}
			}
		}
		for _, child := range d.block {
			visit(child)
		}
	}
	visit(from)
	return found
}

// destinationEvidence returns the names and ports that the proxy_pass of a block may lead to, as evidence of its protocol. It also reads
// destinations that cannot be imported, such as a variable, and adds no notes.
//
// [convert.Stream] also serves HTTP. Front has the listening ports, Behind the endpoints' ports, and Broker is a guess.
func (im *importer) destinationEvidence(block *directive) (evidence convert.Stream) {
	var texts []string
	for _, pass := range block.named("proxy_pass") {
		texts = append(texts, pass.args...)
		for _, definition := range im.referencedBlocks(pass) {
			for _, entry := range definition.block {
				if definition.isVariableBlock() {
					texts = append(texts, entry.args...)
				}
			}
		}
		for at := block; at != nil; at = at.parent {
			for _, set := range at.named("set") {
				if len(set.args) == 2 && slices.ContainsFunc(anyVariable.FindAllString(strings.Join(pass.args, " "), -1), func(name string) bool {
					return variable(name) == variable(set.args[0])
				}) {
					texts = append(texts, set.args[1])
				}
			}
		}
	}
	for _, text := range texts {
		if _, rest, found := strings.Cut(text, "://"); found {
			var uri string
			text, uri, _ = strings.Cut(rest, "/")
			evidence.MQTTPath = evidence.MQTTPath || convert.MQTTPath("/"+uri)
		}
		evidence.Add(text)
		if u := im.upstreamBlocks[text]; u != nil {
			if _, known := im.upstreamEvidence[u]; !known { // Thousands of servers may share a large upstream.
				im.upstreamEvidence[u] = evidenceOfUpstream(u)
			}
			evidence.Names = append(evidence.Names, im.upstreamEvidence[u].Names...)
			evidence.Behind = append(evidence.Behind, im.upstreamEvidence[u].Behind...)
		}
	}
	return evidence
}

func evidenceOfUpstream(upstream *directive) (evidence convert.Stream) {
	for _, server := range upstream.named("server") {
		if len(server.args) > 0 {
			evidence.Add(server.args[0])
		}
	}
	return evidence
}

func (im *importer) streamMayReachBroker(server *directive, sockets []convert.Socket) bool {
	st := im.destinationEvidence(server)
	st.UDP = !slices.ContainsFunc(sockets, func(s convert.Socket) bool { return !s.UDP })
	for _, s := range sockets {
		st.Front = append(st.Front, convert.Ports(s.Addresses)...)
	}
	return has(server, "proxy_pass") && st.Broker()
}

// evidenceOf returns a location's hints about its protocol.
func (im *importer) evidenceOf(location *directive) convert.Stream {
	st := im.destinationEvidence(location)
	st.HTTP, st.WebSocket = true, passesUpgrades(location)
	if n := len(location.args); n > 0 && location.name == "location" {
		st.MQTTPath = st.MQTTPath || convert.MQTTPath(location.args[n-1])
		if path.Base(location.args[n-1]) == "ws" { // It counts like an upstream with this name.
			st.Names = append(st.Names, "ws")
		}
	}
	for _, rewrite := range location.named("rewrite") {
		st.MQTTPath = st.MQTTPath || len(rewrite.args) > 1 && convert.MQTTPath(rewrite.args[1])
	}
	return st
}

// mayReachBroker reports whether a location may lead to a broker. A path such as /mqtt counts even without an Upgrade header, because an
// unreadable include may set that header.
func (im *importer) mayReachBroker(location *directive) bool {
	if !has(location, "proxy_pass") || refusesAll(location) {
		return slices.ContainsFunc(location.named("if"), im.mayReachBroker)
	}
	st := im.evidenceOf(location)
	return (st.WebSocket || st.MQTTPath) && st.Broker()
}
