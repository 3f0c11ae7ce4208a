package intent

import (
	"slices"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// A node is not empty while clients reach it under a second address, such as 127.0.0.1:1883 besides 10.0.0.1:1883. So this file extends a
// drain to aliases: endpoints that reach a drained socket under another address, with another node name, or with none. Each edge finds its
// own aliases, because 127.0.0.1 means something else on every host.
//
// A group is a node or a host that is drained as a whole, and its endpoints are its members. A source, such as the file or DNS, lists
// endpoints. An endpoint goes through these stages:
//   - existing: in its pool, or Absent from it but expected back, like an unready pod
//   - removed: Absent, but still in knownEndpoints because it has connections; also Withdrawn if discovery announced its shutdown
//   - Gone: only its drain record is left

// memberOrAliasMatcher is like [Drains.memberMatcher], but also matches the aliases of the members.
func (d *Drains) memberOrAliasMatcher(t Target) func(Subject) bool {
	isMember := d.memberMatcher(t)
	otherNames := d.otherNodeNames(isMember)
	belongs := func(e Subject) bool { return isMember(e) || slices.Contains(otherNames, e.Node) }
	s := d.sockets()
	members := make(map[string][]Subject) // By socket.
	for _, m := range slices.Concat(d.membersToLocate(belongs), d.recordedMembers(t.groupKey())) {
		socket := s.Socket(m.Address)
		members[socket] = append(members[socket], m)
	}
	return func(e Subject) bool {
		return belongs(e) || slices.ContainsFunc(members[s.Socket(e.Address)], func(m Subject) bool { return d.isAlias(e, m) })
	}
}

// isAlias reports whether e reaches the same server as a group's member. An equal socket is not enough, because a proxy there may route by
// server name.
func (d *Drains) isAlias(e, member Subject) bool {
	if e.Address == member.Address {
		_, memberIsKnown := d.knownEndpoints[member.Place]
		mayBeReusedByOtherNode := e.Node != "" || !memberIsKnown
		sameUpstream := e.Place == member.Place
		if mayBeReusedByOtherNode || sameUpstream {
			return false
		}
	}
	return d.sockets().sameServer(e.Address, member.Address)
}

// membersToLocate returns the members whose addresses show where a group is. It falls back on removed members only if no member exists,
// because their names may be outdated.
func (d *Drains) membersToLocate(isMember func(Subject) bool) []Subject {
	var existing, removed []Subject
	for p, e := range d.knownEndpoints {
		switch subject := e.subject(p.Upstream); {
		case !isMember(subject):
		case e.inPoolOrUnready():
			existing = append(existing, subject)
		case e.Discovery != discovery.Withdrawn && !d.isStaleHostName(p):
			removed = append(removed, subject)
		}
	}
	if len(existing) == 0 {
		return removed
	}
	return existing
}

// otherNodeNames returns the names that other discovery sources have for the nodes of a group.
func (d *Drains) otherNodeNames(isMember func(Subject) bool) (nodes []string) {
	for _, member := range d.membersToLocate(isMember) {
		for _, alias := range d.sockets().endpointsAt(member.Address) {
			if alias.Node != "" && !isMember(alias.Subject) {
				nodes = append(nodes, alias.Node)
			}
		}
	}
	return nodes
}

// recordedMembers returns the endpoints that a group's drain command has recorded, so that their aliases stay drained after discovery has
// withdrawn the stopped node. It skips addresses that may have been reused, such as a pod's, and loopback addresses, which differ by edge.
func (d *Drains) recordedMembers(group string) (found []Subject) {
	for i := range d.endpointRecords {
		r := &d.endpointRecords[i]
		if !r.isPartOf(group) {
			continue
		}
		current, listed := d.knownEndpoints[r.place]
		replaced := listed && d.isOtherEndpoint(r, current.subject(r.place.Upstream))
		mayBeOtherNode := replaced || d.isStaleHostName(r.place) || r.movedAway || r.Pod != "" || d.sockets().IsLoopback(r.place.Address)
		if !mayBeOtherNode {
			found = append(found, r.subject())
		}
	}
	return found
}

// isStaleHostName reports whether an endpoint with a host name is drained and removed. A new node may have got the name's last IP address.
// The aliases that the command has found stay drained, because they have their own records.
func (d *Drains) isStaleHostName(p Place) bool {
	if current, listed := d.knownEndpoints[p]; listed && current.inPoolOrUnready() {
		return false
	}
	isName := locate.HostName(p.Address) != "" && !d.sockets().IsLoopback(p.Address)
	return isName && slices.ContainsFunc(d.byAddress[p.Address], func(r *drainRecord) bool { return r.active })
}

// replacements returns the existing aliases of e in its upstream, if e is removed. Their drains also cover e, whose remaining clients are
// on the same node.
func (d *Drains) replacements(e Subject) []sourcedEndpoint {
	if current, listed := d.knownEndpoints[e.Place]; listed && current.inPoolOrUnready() {
		return nil
	}
	return slicesx.Filter(d.sockets().endpointsAt(e.Address), func(other sourcedEndpoint) bool {
		return other.Address != e.Address && d.matchesUpstream(stubRecordAt(other.Place), e.Upstream) // This also follows renames.
	})
}

// endpointsToRecord returns those endpoints of a target for which a command writes records. A command for all edges skips the aliases at
// loopback addresses, where other edges have other nodes, unless such an address has a drain of its own.
func (d *Drains) endpointsToRecord(t Target, endpoints []EndpointState, local bool) []EndpointState {
	if local {
		return endpoints
	}
	isDirectTarget := map[string]bool{t.Endpoint: true}
	if t.groupKey() != "" {
		isMember := d.memberMatcher(t)
		for _, e := range endpoints {
			isDirectTarget[e.Address] = isDirectTarget[e.Address] || isMember(e.Subject())
		}
	}
	return slicesx.Filter(endpoints, func(e EndpointState) bool {
		hasOwnDrain := e.Drain != nil && e.Drain.record.place.Address == e.Address
		return isDirectTarget[e.Address] || hasOwnDrain || !d.sockets().IsLoopback(e.Address)
	})
}

// Doubtful returns the broker endpoints to warn the operator about: the drain leaves their clients alone, but they may be on the drained
// node.
func (s *State) Doubtful(t Target) []EndpointState {
	drained := s.Of(t)
	return slicesx.Filter(s.Endpoints, func(e EndpointState) bool {
		clientsLeave := containsPlace(drained, e.Place) || e.Withdrawn || e.Drain != nil && !e.Drain.Keep
		if e.notBroker || clientsLeave {
			return false
		}
		// A suspected alias matters even while it is empty, because the drain may move clients to it.
		mayHaveClients := e.Connections > 0 || e.Drain == nil
		mayBeAlias := slices.ContainsFunc(drained, func(other EndpointState) bool {
			isFormerMember := t.groupKey() != "" && (other.Absent || other.Gone) // Another node may have got its port.
			return !isFormerMember && s.Drains.isSuspectedAlias(e, other)
		})
		return mayHaveClients && mayBeAlias || e.Connections > 0 && s.Drains.mayBeOnDrainedNode(e, t, drained)
	})
}

// isSuspectedAlias reports whether an upstream may still reach a drained endpoint through e, as when the file lists 127.0.0.1:1883 and
// gossip announces 10.0.0.1:1883. Docker's NAT hides the socket, so an equal port number also counts if both endpoints name the same node,
// or if they are on one host and come from different sources.
func (d *Drains) isSuspectedAlias(e, drained EndpointState) bool {
	listing, listed := d.knownEndpoints[e.Place]
	isCandidate := listed && listing.inPoolOrUnready() && e.Upstream == drained.Upstream && e.Address != drained.Address
	if !isCandidate || !locate.SamePort(e.Address, drained.Address) {
		return false
	}
	s := d.sockets()
	sameNode := e.Node != "" && e.Node == drained.Node
	source := d.knownEndpoints[drained.Place].Source
	twoSources := source != "" && source != listing.Source
	return sameNode || s.sameServer(e.Address, drained.Address) || twoSources && s.SameHost(e.Address, drained.Address)
}

func (d *Drains) nodeHasExistingEndpoint(node string) bool {
	for _, e := range d.knownEndpoints {
		if e.Node == node && e.inPoolOrUnready() {
			return true
		}
	}
	return false
}

// mayBeOnDrainedNode reports whether e, although not a known alias, may be on the node of t's drained endpoints. That is so if e:
//   - is removed and cannot be traced to an existing node, so that it may be on any
//   - is on a drained group's host, and no source names its node
//   - has a drained endpoint's host and port number, and comes from another source, which may name the same node differently
func (d *Drains) mayBeOnDrainedNode(e EndpointState, t Target, drained []EndpointState) bool {
	s := d.sockets()
	listing := d.knownEndpoints[e.Place]
	drainedOnSameHost := slicesx.Filter(drained, func(other EndpointState) bool { return s.SameHost(e.Address, other.Address) })
	removedWithoutAlias := !listing.inPoolOrUnready() && len(s.endpointsAt(e.Address)) == 0
	if e.Node == "" {
		onDrainedHost := t.groupKey() != "" && len(drainedOnSameHost) > 0
		return removedWithoutAlias || onDrainedHost && !s.anySourceNamesNodeAt(e.Address)
	}
	if removedWithoutAlias {
		return !d.nodeHasExistingEndpoint(e.Node)
	}
	hasOtherSource := func(other sourcedEndpoint) bool { return other.source != listing.Source }
	if slices.ContainsFunc(s.endpointsAt(e.Address), hasOtherSource) {
		return false // The socket links both sources' names, so on the drained node e would be a known alias.
	}
	return slices.ContainsFunc(drainedOnSameHost, func(other EndpointState) bool {
		inPool := !other.Absent && !other.Gone
		return inPool && locate.SamePort(e.Address, other.Address) && d.knownEndpoints[other.Place].Source != listing.Source
	})
}
