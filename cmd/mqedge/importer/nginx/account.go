package nginx

import (
	"path"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// account tells the draft about each server of a block. It must be called after their import, while the upstreams are those of the block.
func (im *importer) account(block *directive) {
	var outer []*directive
	for at := block; at != nil; at = at.parent {
		for _, d := range im.inheritable(at) {
			hasOtherServers := d.name == "mail" || d.unread != "" && d.isTopLevel()
			if !hasOtherServers {
				outer = append(outer, d)
			}
		}
	}
	for _, server := range block.named("server") {
		o := convert.Original{At: server.place(), Sockets: socketsOf(server)}
		inherited := slices.DeleteFunc(slices.Clone(outer), server.overrides)
		for _, d := range slices.Concat(inherited, []*directive{server}, im.referred(server)) {
			o.Scope = append(o.Scope, d.span())
		}
		switch s := im.sites[server]; {
		case block.name == "stream":
			o.Broker = im.streamToBroker(server, o.Sockets)
		case block.name == "http":
			// Any WebSocket may carry MQTT, whatever its path and port. A wrong guess costs the operator only a flag.
			brokers := slices.DeleteFunc(locations(server), func(l *directive) bool {
				return has(l, "return") || !im.toBroker(l) && (!upgrades(l) || refusesAll(l))
			})
			passing := s.passing()
			hooks, reached := s.hookLocations(), !refusesAll(server) && !s.shadowed
			o.Broker, o.Hooks = reached && len(brokers) > 0, reached && len(hooks) > 0
			o.Cut = slices.ContainsFunc(append(brokers, hooks...), func(l *directive) bool { return !slices.Contains(passing, l) })
		}
		im.Account(o)
	}
}

// overrides reports whether a server has its own value for an outer directive whose loss the table of ports would show.
func (d *directive) overrides(outer *directive) bool {
	r, _ := outer.row()
	mayBeLost := r.effect == missed || outer.name == "proxy_bind" || outer.name == "grpc_bind"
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

// span returns the range of a directive with all that is in it.
func (d *directive) span() convert.Span {
	last := d
	for len(last.block) > 0 {
		last = last.block[len(last.block)-1]
	}
	return convert.Span{First: d.order, Last: last.order}
}

// referred returns the upstreams and the definitions of variables that a directive or its block uses, also through each other.
func (im *importer) referred(from *directive) (found []*directive) {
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

// leadsTo returns the names and ports that the proxy_pass of a block may lead to. It also reads those that cannot be imported, such as a
// variable, and adds no notes.
func (im *importer) leadsTo(block *directive) (st convert.Stream) {
	var texts []string
	for _, pass := range block.named("proxy_pass") {
		texts = append(texts, pass.args...)
		for _, definition := range im.referred(pass) {
			for _, entry := range definition.block {
				if definition.setsVariable() {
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
			st.MQTTPath = st.MQTTPath || convert.MQTTPath("/"+uri)
		}
		st.Add(text)
		if u := im.blocks[text]; u != nil {
			if _, known := im.members[u]; !known { // Thousands of servers may share a large upstream.
				im.members[u] = membersOf(u)
			}
			st.Names, st.Behind = append(st.Names, im.members[u].Names...), append(st.Behind, im.members[u].Behind...)
		}
	}
	return st
}

func membersOf(upstream *directive) (st convert.Stream) {
	for _, server := range upstream.named("server") {
		if len(server.args) > 0 {
			st.Add(server.args[0])
		}
	}
	return st
}

// streamToBroker reports whether a server of stream may lead to a broker.
func (im *importer) streamToBroker(server *directive, sockets []convert.Socket) bool {
	st := im.leadsTo(server)
	st.UDP = !slices.ContainsFunc(sockets, func(s convert.Socket) bool { return !s.UDP })
	for _, s := range sockets {
		st.Front = append(st.Front, convert.Ports(s.Addresses)...)
	}
	return has(server, "proxy_pass") && st.Broker()
}

// evidenceOf returns what a location says about the protocol of its requests.
func (im *importer) evidenceOf(location *directive) convert.Stream {
	st := im.leadsTo(location)
	st.HTTP, st.WebSocket = true, upgrades(location)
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

// toBroker reports whether a location may lead to a broker. The header for upgrades can be in a file that is missing, so a path is enough.
func (im *importer) toBroker(location *directive) bool {
	if !has(location, "proxy_pass") || refusesAll(location) {
		return slices.ContainsFunc(location.named("if"), im.toBroker)
	}
	st := im.evidenceOf(location)
	return (st.WebSocket || st.MQTTPath) && st.Broker()
}
