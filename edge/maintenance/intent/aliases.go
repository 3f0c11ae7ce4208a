package intent

import (
	"slices"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// This file extends a drain to aliases: endpoints that reach a drained socket under another address, with another node name, or with none.
// Each edge finds its own, because an address such as 127.0.0.1 means something else on every host.

// membersWithAliases is like [Drains.members], but also selects the aliases of the members.
func (d *Drains) membersWithAliases(t Target) func(Subject) bool {
	isMember := d.members(t)
	otherNames := d.otherNodeNames(isMember)
	belongs := func(e Subject) bool { return isMember(e) || slices.Contains(otherNames, e.Node) }
	s := d.sockets()
	members := make(map[string][]Subject) // By socket.
	for _, m := range slices.Concat(d.representatives(belongs), d.commanded(t.group())) {
		socket := s.Socket(m.Address)
		members[socket] = append(members[socket], m)
	}
	return func(e Subject) bool {
		return belongs(e) || slices.ContainsFunc(members[s.Socket(e.Address)], func(m Subject) bool { return d.isAlias(e, m) })
	}
}

// isAlias reports whether an endpoint reaches the socket of a member of a group. At the member's own address, another node may have followed
// it, so an endpoint counts there only if it has no node and the member is still listed.
func (d *Drains) isAlias(e, member Subject) bool {
	if e.Address == member.Address {
		_, memberIsListed := d.listed[member.Place]
		if e.Node != "" || e.Place == member.Place || !memberIsListed {
			return false
		}
	}
	return d.sockets().same(e.Address, member.Address)
}

// representatives returns the members that say where a group is. Removed ones count only if none exists, because their names may be outdated.
func (d *Drains) representatives(isMember func(Subject) bool) []Subject {
	var existing, removed []Subject
	for p, e := range d.listed {
		switch subject := e.subject(p.Upstream); {
		case !isMember(subject):
		case e.exists():
			existing = append(existing, subject)
		case e.Discovery != discovery.Withdrawn && !d.isRetiredName(p):
			removed = append(removed, subject)
		}
	}
	if len(existing) == 0 {
		return removed
	}
	return existing
}

// otherNodeNames returns the names that other sources have for the nodes of a group.
func (d *Drains) otherNodeNames(isMember func(Subject) bool) (nodes []string) {
	for _, member := range d.representatives(isMember) {
		for _, alias := range d.sockets().at(member.Address) {
			if alias.Node != "" && !isMember(alias.Subject) {
				nodes = append(nodes, alias.Node)
			}
		}
	}
	return nodes
}

// commanded returns the endpoints that the drain of a group was given for. Their aliases stay drained when discovery withdraws a node that has
// stopped. It leaves out the addresses that may mean another node by now, or on this edge.
func (d *Drains) commanded(group string) (found []Subject) {
	for i := range d.endpoints {
		r := &d.endpoints[i]
		if !r.isPartOf(group) {
			continue
		}
		current, listed := d.listed[r.place]
		replaced := listed && d.isOtherEndpoint(r, current.subject(r.place.Upstream))
		mayBeOtherNode := replaced || d.isRetiredName(r.place) || r.moved || r.Pod != "" || d.sockets().IsLoopback(r.place.Address)
		if !mayBeOtherNode {
			found = append(found, r.subject())
		}
	}
	return found
}

// isRetiredName reports whether an endpoint with a host name is both drained and removed. A new node may have got the name's last IP address.
// The aliases that the command has found stay drained, because they have their own records.
func (d *Drains) isRetiredName(p Place) bool {
	if current, listed := d.listed[p]; listed && current.exists() {
		return false
	}
	isName := locate.HostName(p.Address) != "" && !d.sockets().IsLoopback(p.Address)
	return isName && slices.ContainsFunc(d.byAddress[p.Address], func(r *drainRecord) bool { return r.live })
}

// replacements returns the endpoints that reach the socket of a removed endpoint under another address. It shares their drains.
func (d *Drains) replacements(e Subject) []sourced {
	if current, listed := d.listed[e.Place]; listed && current.exists() {
		return nil
	}
	return slicesx.Filter(d.sockets().at(e.Address), func(other sourced) bool {
		return other.Address != e.Address && d.namesUpstream(&drainRecord{place: other.Place}, e.Upstream)
	})
}

// recorded returns those endpoints of a target for which a command writes records. A shared command leaves out the aliases at loopback addresses,
// where other edges have other nodes, unless such an address has a drain of its own.
func (d *Drains) recorded(t Target, endpoints []EndpointState, local bool) []EndpointState {
	if local {
		return endpoints
	}
	named := map[string]bool{t.Endpoint: true}
	if t.group() != "" {
		isMember := d.members(t)
		for _, e := range endpoints {
			named[e.Address] = named[e.Address] || isMember(e.Subject())
		}
	}
	return slicesx.Filter(endpoints, func(e EndpointState) bool {
		hasOwnDrain := e.Drain != nil && e.Drain.record.place.Address == e.Address
		return named[e.Address] || hasOwnDrain || !d.sockets().IsLoopback(e.Address)
	})
}

// Doubtful returns the broker endpoints whose clients a drain leaves alone, although they may be on the drained node.
func (s *State) Doubtful(t Target) []EndpointState {
	drained := s.Of(t)
	return slicesx.Filter(s.Endpoints, func(e EndpointState) bool {
		clientsLeave := containsPlace(drained, e.Place) || e.Withdrawn || e.Drain != nil && !e.Drain.Keep
		if e.otherService || clientsLeave {
			return false
		}
		// A second address matters even while it is empty, because the drain may move clients to it.
		mayHaveClients := e.Connections > 0 || e.Drain == nil
		isSecondAddress := slices.ContainsFunc(drained, func(other EndpointState) bool {
			mayBeOutdated := t.group() != "" && (other.Absent || other.Gone) // Another node may have got the port of a group's former endpoint.
			return !mayBeOutdated && s.Drains.isSecondAddress(e, other)
		})
		return mayHaveClients && isSecondAddress || e.Connections > 0 && s.Drains.mayBelong(e, t, drained)
	})
}

// isSecondAddress reports whether e may keep the port of a drained endpoint in its upstream, as when a port is listed as 127.0.0.1 and also
// announced. The socket is unknown behind Docker's NAT, so the same port of one node is enough, or of one host from two sources.
func (d *Drains) isSecondAddress(e, drained EndpointState) bool {
	own, listed := d.listed[e.Place]
	isCandidate := listed && own.exists() && e.Upstream == drained.Upstream && e.Address != drained.Address
	if !isCandidate || !locate.SamePort(e.Address, drained.Address) {
		return false
	}
	s := d.sockets()
	sameNode := e.Node != "" && e.Node == drained.Node
	source := d.listed[drained.Place].Source
	twoSources := source != "" && source != own.Source
	return sameNode || s.same(e.Address, drained.Address) || twoSources && s.SameHost(e.Address, drained.Address)
}

// nodeExists reports whether a source still has an endpoint of a node.
func (d *Drains) nodeExists(node string) bool {
	for _, e := range d.listed {
		if e.Node == node && e.exists() {
			return true
		}
	}
	return false
}

// mayBelong reports whether an endpoint may be on the node of the endpoints that a target means.
func (d *Drains) mayBelong(e EndpointState, t Target, drained []EndpointState) bool {
	s := d.sockets()
	own := d.listed[e.Place]
	neighbours := slicesx.Filter(drained, func(other EndpointState) bool { return s.SameHost(e.Address, other.Address) })
	replacedByNone := !own.exists() && len(s.at(e.Address)) == 0
	if e.Node == "" {
		onDrainedHost := t.group() != "" && len(neighbours) > 0
		return replacedByNone || onDrainedHost && !s.hasNode(e.Address)
	}
	// Its node may be the drained one, under the name that another source has for it.
	if replacedByNone {
		return !d.nodeExists(e.Node)
	}
	hasOtherSource := func(other sourced) bool { return other.source != own.Source }
	if slices.ContainsFunc(s.at(e.Address), hasOtherSource) {
		return false
	}
	return slices.ContainsFunc(neighbours, func(other EndpointState) bool {
		return !other.Absent && !other.Gone && locate.SamePort(e.Address, other.Address) && d.listed[other.Place].Source != own.Source
	})
}
