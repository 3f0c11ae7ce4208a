package hookgate

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// matcher finds the endpoints of EMQX nodes.
type matcher struct {
	surroundings
	known   []report            // The reports that have not ended.
	names   map[string]bool     // The names of their nodes.
	running []report            // The reports of the nodes that have not stopped, except those that are known only by their host.
	onHost  map[string][]string // The names of the running nodes, by host name and by address.
	callers map[string][]string // The names of the running nodes, by the address that they call from.
	// residents has the names of all nodes that have not stopped, by the hosts that their names or their calls point to.
	residents map[hostID][]string
}

// match is the endpoint of an EMQX node in one upstream. It is the zero value if the upstream has nothing that may be the node.
type match struct {
	address string // It is "" unless the match is certain.
	node    string // The node of that endpoint, if it has one.
	doubt   string // Why the match is not certain.
}

func newMatcher(reports map[subject]report, s surroundings) matcher {
	m := matcher{
		surroundings: s, names: make(map[string]bool),
		onHost: make(map[string][]string), callers: make(map[string][]string), residents: make(map[hostID][]string),
	}
	for _, r := range reports {
		if r.ended() {
			continue
		}
		m.known = append(m.known, r)
		m.names[r.Node] = true
		if r.Stopped {
			continue // Another node may have got its address.
		}
		for _, host := range m.hostsOfNode(r) {
			m.residents[host] = append(m.residents[host], r.Node)
		}
		if m.onlyByHost[r.subject] {
			continue
		}
		m.running = append(m.running, r)
		for _, alias := range m.aliases(r.hostInName()) {
			m.onHost[alias] = append(m.onHost[alias], r.Node)
		}
		if r.Source.IsValid() {
			m.callers[r.Source.String()] = append(m.callers[r.Source.String()], r.Node)
		}
	}
	return m
}

// locate returns the endpoints of an EMQX node in all upstreams, and why there is no certain one in the others that may have it.
func (m matcher) locate(r report, indexes map[string]index) (places []place, doubts map[string]string) {
	places, doubts = m.findAll(r, indexes, m.find)
	if len(places) == 0 && len(doubts) == 0 {
		places = m.findLocal(r, indexes)
	}
	return places, doubts
}

// findAll calls find for each upstream. A match in one of them covers all endpoints of the same node in every upstream.
func (m matcher) findAll(r report, indexes map[string]index, find func(report, index) match) (places []place, doubts map[string]string) {
	doubts, nodes := make(map[string]string), make(map[string]bool)
	for name, x := range indexes {
		switch found := find(r, x); {
		case found.node != "":
			nodes[found.node] = true
		case found.address != "":
			places = append(places, place{name, found.address, ""})
		case found.doubt != "":
			doubts[name] = found.doubt
		}
	}
	for node := range nodes {
		for name, x := range indexes {
			for _, e := range x.byNode[node] {
				if isLoopbackName(node) && m.isOnAnotherHost(r, e.Address, x) {
					continue
				}
				places = append(places, place{name, e.Address, node})
				delete(doubts, name)
			}
		}
	}
	return places, doubts
}

// find returns the endpoint of an EMQX node in one upstream.
func (m matcher) find(r report, x index) match {
	if isLoopbackName(r.Node) && r.Source.IsValid() {
		return m.findLoopbackName(r, x)
	}
	return m.findAnywhere(r, x)
}

// findAnywhere returns an endpoint that has the name of the EMQX node or whose container has it, or else one on the node's host.
func (m matcher) findAnywhere(r report, x index) match {
	if named := x.byName[r.Node]; len(named) > 0 {
		return only(named, "have its name")
	}
	caller := m.atSource(r, x)
	if named := m.inContainer(r, x); len(named) > 0 && !contradicts(caller, named) {
		if found := only(named, "have its name"); found.doubt == "" {
			return found
		}
	}
	return m.findByHost(r, x)
}

// contradicts reports whether a node calls from a host with endpoints, none of which belongs to the node of a candidate.
func contradicts(caller, candidates []balancer.EndpointStatus) bool {
	for _, c := range caller {
		if slices.ContainsFunc(candidates, func(e balancer.EndpointStatus) bool { return sameNode(e, c) }) {
			return false
		}
	}
	return len(caller) > 0
}

// findByHost returns an endpoint on the node's host that has its short name, or else one of the only node there.
func (m matcher) findByHost(r report, x index) match {
	caller := m.atSource(r, x)
	for _, host := range m.aliases(r.hostInName()) {
		there := m.candidatesOn(host, r, x)
		if len(there) == 0 {
			continue
		}
		short := r.shortName()
		named := slices.DeleteFunc(slices.Clone(there), func(e balancer.EndpointStatus) bool { return e.Name != short && e.Node != short })
		switch {
		case contradicts(caller, there):
			return match{doubt: fmt.Sprintf("the node's name points to %s, but its calls come from the host of %s", there[0].Address, caller[0].Address)}
		case len(named) > 0:
			return only(named, "are on "+host)
		case hasOther(m.onHost[host], r.Node), m.nameAnotherNode(there, r):
			return match{doubt: "several EMQX nodes are on " + host}
		}
		return only(there, "are on "+host)
	}
	// The source alone is trusted only if the name has no address that contradicts it, and if no other node is on that host.
	_, err := netip.ParseAddr(r.hostInName())
	nameHasAddress := err == nil && !isLoopbackName(r.Node)
	switch {
	case nameHasAddress, len(caller) == 0, len(m.onHost[r.Source.String()]) > 0:
		return match{}
	case m.nameAnotherNode(caller, r):
		return match{doubt: "several EMQX nodes are on " + r.Source.String()}
	}
	return only(caller, "are on "+r.Source.String())
}

// nameAnotherNode reports whether one of the endpoints is named after another known node. It then stays with that node, even a stopped one.
func (m matcher) nameAnotherNode(endpoints []balancer.EndpointStatus, r report) bool {
	for _, e := range endpoints {
		for _, name := range namesOf(e) {
			sibling := name + "@" + r.hostInName()
			isOwnName := name == r.Node || name == r.shortName()
			if !isOwnName && (m.names[name] || m.names[sibling]) {
				return true
			}
		}
	}
	return false
}

// atSource returns the endpoints on the host that a node calls from. It returns none for an address that several nodes call from, which
// may be that of a NAT or a proxy, and for the address that every local process calls from.
func (m matcher) atSource(r report, x index) []balancer.EndpointStatus {
	source := r.Source.String()
	if hasOther(m.callers[source], r.Node) || source == "127.0.0.1" || source == "::1" {
		return nil
	}
	return m.candidatesOn(source, r, x)
}

// candidatesOn returns the endpoints on a host, except those whose container is known to run another node.
func (m matcher) candidatesOn(host string, r report, x index) []balancer.EndpointStatus {
	return slices.DeleteFunc(slices.Clone(x.byHost[host]), func(e balancer.EndpointStatus) bool { return m.mayRunOther(r, e) && !m.mayRunIn(r, e) })
}

func hasOther(nodes []string, node string) bool {
	return slices.ContainsFunc(nodes, func(other string) bool { return other != node })
}

// only returns a certain match if all endpoints belong to one node.
func only(endpoints []balancer.EndpointStatus, predicate string) match {
	if slices.ContainsFunc(endpoints, func(e balancer.EndpointStatus) bool { return !sameNode(e, endpoints[0]) }) {
		return match{doubt: fmt.Sprintf("%d endpoints %s", len(endpoints), predicate)}
	}
	return match{address: endpoints[0].Address, node: endpoints[0].Node}
}

func sameNode(a, b balancer.EndpointStatus) bool {
	return a.Address == b.Address || a.Node != "" && a.Node == b.Node
}
