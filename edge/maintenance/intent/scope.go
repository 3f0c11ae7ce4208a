package intent

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// This file decides which endpoints a target or the record of a drain concerns.

// Subject is an endpoint with the names that tell it from an earlier or later one at its place.
type Subject struct {
	Place
	Name, Node string
}

// label is what an endpoint keeps when its address changes.
type label struct{ name, node string }

func (s Subject) label() label { return label{s.Name, s.Node} }

func (l label) isEmpty() bool { return l == label{} }

// contradicts reports whether two labels cannot be those of one endpoint. The nodes decide if both labels have one, and otherwise the names. The host of
// a container does not count, because its agent may get another name.
func (l label) contradicts(other label) bool {
	bothHaveNodes := l.node != "" && other.node != ""
	if bothHaveNodes {
		return shortNode(l.node) != shortNode(other.node)
	}
	bothHaveNames := l.name != "" && other.name != ""
	return bothHaveNames && l.name != other.name
}

// shortNode returns the name of a node without the host of its container.
func shortNode(node string) string {
	short, _, _ := strings.Cut(node, "@")
	return short
}

func hostOf(address string) string { return address[:max(strings.LastIndexByte(address, ':'), 0)] }

// about returns all records that concern an endpoint: those at its address or at that of its replacement, those that have followed it from another
// address, their deletions, and those of its host or node.
func (d *Drains) about(e Subject) (found []*drainRecord) {
	found = d.atAddressOf(e)
	if d.inForce {
		for _, replacement := range d.replacements(e) {
			found = append(found, d.atAddressOf(replacement.Subject)...)
		}
	}
	samePodOrLabel := slices.Concat(d.byPod[d.listed[e.Place].Pod], d.away[e.label()])
	for _, r := range samePodOrLabel {
		if r.place.Address != e.Address && d.namesUpstream(r, e.Upstream) {
			found = append(found, r)
		}
	}
	found = d.withDeletions(found)
	for i := range d.groups {
		group := &d.groups[i]
		if group.includes(e) && !d.isOtherEndpoint(group, e) {
			found = append(found, group)
		}
	}
	return found
}

// atAddressOf returns the records that concern an endpoint because of its address.
func (d *Drains) atAddressOf(e Subject) []*drainRecord {
	return slicesx.Filter(d.byAddress[e.Address], func(r *drainRecord) bool { return d.reaches(r, e.Upstream) && !d.isOtherEndpoint(r, e) })
}

// withDeletions appends the deleted and expired records that have the key of one of the given records. A deletion has no value that could say more than
// its key, so it concerns whatever a drain with that key does.
func (d *Drains) withDeletions(found []*drainRecord) []*drainRecord {
	for _, r := range found {
		for _, other := range d.byAddress[r.place.Address] {
			isDeletion := other.Key == r.Key && !other.live
			if isDeletion && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	return found
}

// namesUpstream reports whether a record has the current or a former name of an upstream.
func (d *Drains) namesUpstream(r *drainRecord, upstream string) bool {
	renamedOnCommandingEdge := slices.Contains(r.Former, upstream)
	if r.place.Upstream == upstream || renamedOnCommandingEdge {
		return true
	}
	former, configured := d.former[upstream]
	if !configured {
		return d.namesRemoved(r, upstream)
	}
	return slices.Contains(former, r.place.Upstream)
}

// namesRemoved is namesUpstream for an upstream that is not in the configuration any more. If it was renamed, its connections belong to the new name, so
// that a rename changes nobody's drain. Otherwise they can belong to any upstream, and every record names it unless its command has skipped it.
func (d *Drains) namesRemoved(r *drainRecord, upstream string) bool {
	successors := d.renamed[upstream]
	if len(successors) == 0 {
		return !slices.Contains(r.SkippedUpstreams, upstream)
	}
	return slices.ContainsFunc(successors, func(name string) bool { return d.namesUpstream(r, name) })
}

// reaches reports whether a record concerns its address in an upstream. Besides the upstream that it names, a drain passes to every upstream that may be
// the successor of that one. It never passes to an upstream that the command could have named, and did not.
func (d *Drains) reaches(r *drainRecord, upstream string) bool {
	if d.namesUpstream(r, upstream) {
		return true
	}
	if successors := d.renamed[upstream]; len(successors) > 0 {
		return slices.ContainsFunc(successors, func(name string) bool { return d.reaches(r, name) })
	}
	if !r.live {
		return false
	}
	skippedByCommand := slices.ContainsFunc(d.former.all(upstream), func(name string) bool { return slices.Contains(r.SkippedUpstreams, name) })
	if skippedByCommand {
		return false
	}
	addedAfterDrain := r.Stamp <= d.added[upstream]
	return addedAfterDrain || d.hasLeftUpstream(r)
}

// hasLeftUpstream reports whether the configuration has changed since a drain, and the drain's own upstream no longer has the address. It is false for the
// drains of released versions, because those do not say which upstreams the command has skipped.
func (d *Drains) hasLeftUpstream(r *drainRecord) bool {
	fromReleasedVersion := r.SkippedUpstreams == nil
	if fromReleasedVersion {
		return false
	}
	reconfiguredSince := r.Stamp < d.changed
	own, listed := d.listed[r.place]
	stillThere := listed && own.exists()
	return reconfiguredSince && !stillThere
}

// isOtherEndpoint reports whether an endpoint has only taken the address or the name of the one that was drained. That is so if it is another pod or on
// another machine, if the drained endpoint has moved away, or if the source that named the drained endpoint gives this one another name.
func (d *Drains) isOtherEndpoint(r *drainRecord, e Subject) bool {
	current := d.listed[e.Place]
	if r.isForOtherPod(current.Pod) || d.isForOtherMachine(r, e) {
		return true
	}
	drained := r.subject().label()
	hostHasMoved := r.moved && r.DrainedWithHost != ""
	endpointHasMoved := r.moved && drained != e.label()
	if hostHasMoved || endpointHasMoved {
		return true
	}
	// A name in a file may be changed at will, and each source has its own names.
	namedByDiscovery := current.Source != "" && current.Source != "static"
	sameSource := r.Source == "" || r.Source == current.Source
	return namedByDiscovery && sameSource && drained.contradicts(e.label())
}

// isForOtherMachine reports whether a drain was given for a node at a loopback address of another host, and the endpoint is another node.
// Neither suffices alone, because a node may be renamed, and a host may get other addresses.
func (d *Drains) isForOtherMachine(r *drainRecord, e Subject) bool {
	isOtherNode := e.Node != "" && r.Node != "" && e.Node != r.Node
	return isOtherNode && r.Machine != 0 && r.Machine != d.sockets().Machine()
}

// isForOtherPod reports whether a drain was given for pods, and the pod with this UID is not one of them. It is false for an endpoint that is not a pod.
func (r *drainRecord) isForOtherPod(uid string) bool {
	if uid == "" {
		return false
	}
	endpointWasOtherPod := r.Pod != "" && r.Pod != uid
	groupHadOtherPods := r.pods != nil && !slices.Contains(r.pods, uid)
	return endpointWasOtherPod || groupHadOtherPods
}

// locate notes whether the endpoint of a drain has left its address. An endpoint that was drained with a host has moved if that host is now at other
// addresses only. An endpoint with a unique label is away if the label is not at the address, and has moved if the label is at another one.
func (d *Drains) locate(r *drainRecord) {
	if r.DrainedWithHost != "" {
		hosts := d.hostsOf(r.DrainedWithHost)
		r.moved = len(hosts) > 0 && !slices.Contains(hosts, hostOf(r.place.Address))
	}
	if !r.Unique {
		return
	}
	drained := r.subject().label()
	foundElsewhere := false
	for p, e := range d.listed {
		hasLabel := e.label() == drained && e.exists()
		if !hasLabel || !d.namesUpstream(r, p.Upstream) {
			continue
		}
		if p.Address == r.place.Address {
			return // The endpoint is still at its address.
		}
		foundElsewhere = true
	}
	r.moved = foundElsewhere
	d.away[drained] = append(d.away[drained], r)
}

// hostsOf returns the hosts of the endpoints with this name or node.
func (d *Drains) hostsOf(name string) (hosts []string) {
	for p, e := range d.listed {
		if e.Name == name || e.Node == name {
			hosts = append(hosts, hostOf(p.Address))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// members returns a function that reports whether an endpoint belongs to the node or the host of a target. A host has the endpoints that its name
// identifies, and the unnamed endpoints at its addresses.
func (d *Drains) members(t Target) func(Subject) bool {
	if t.Node != "" {
		return func(e Subject) bool { return e.Node == t.Node }
	}
	identified := d.identifiedBy(t.Host)
	// The command has judged the addresses by what its edge knew then. What this edge knows now can only rule some of them out.
	current := d.hostsOf(t.Host)
	addresses := slices.DeleteFunc(strings.Fields(t.Addresses), func(address string) bool {
		hostHasMoved := len(current) > 0 && !slices.Contains(current, address)
		return hostHasMoved || d.hasOtherNamedEndpoint(address, identified)
	})
	return func(e Subject) bool { return identified(e) || unnamedOn(e, addresses) }
}

// identifiedBy returns a function that reports whether an endpoint has a host as its name, as its node or in its address, or is on the same node as an
// endpoint with that name.
func (d *Drains) identifiedBy(host string) func(Subject) bool {
	nodes := []string{host}
	for _, e := range d.listed {
		if e.Name == host && e.Node != "" {
			nodes = append(nodes, e.Node)
		}
	}
	return func(e Subject) bool { return onHost(e, host) || slices.Contains(nodes, e.Node) }
}

// hasOtherNamedEndpoint reports whether a host has an endpoint with a name or a node that own does not select. The unnamed endpoints there may then
// belong to that other node.
func (d *Drains) hasOtherNamedEndpoint(host string, own func(Subject) bool) bool {
	for p, e := range d.listed {
		namedOnHost := !e.label().isEmpty() && balancer.IsOnHost(p.Address, host)
		if namedOnHost && !own(Subject{p, e.Name, e.Node}) {
			return true
		}
	}
	return false
}

// onHost reports whether an endpoint has this host in its address, or as its name.
func onHost(e Subject, host string) bool { return e.Name == host || balancer.IsOnHost(e.Address, host) }

// unnamedOn reports whether an endpoint has neither a name nor a node, and has one of these hosts in its address.
func unnamedOn(e Subject, hosts []string) bool {
	return e.label().isEmpty() && slices.ContainsFunc(hosts, func(host string) bool { return balancer.IsOnHost(e.Address, host) })
}

// Means returns a function that reports whether a target from [State.Find] includes an endpoint.
func (d *Drains) Means(t Target) func(Subject) bool {
	if t.group() != "" {
		return d.meansGroup(t)
	}
	means := d.meansEndpoint(t)
	return func(e Subject) bool {
		return means(e) || slices.ContainsFunc(d.replacements(e), func(replacement sourced) bool { return means(replacement.Subject) })
	}
}

// meansGroup selects the members of a host or a node, their aliases, and the endpoints that are still drained as a part of it.
func (d *Drains) meansGroup(t Target) func(Subject) bool {
	isMember := d.membersWithAliases(t)
	group := t.group()
	isPart := func(r *drainRecord) bool { return r.isPartOf(group) }
	return func(e Subject) bool { return isMember(e) || slices.ContainsFunc(d.about(e), isPart) }
}

// meansEndpoint selects the target's address in the target's upstream under any of its names, and in each upstream to which a drain has passed from there.
func (d *Drains) meansEndpoint(t Target) func(Subject) bool {
	asRecord := &drainRecord{place: Place{t.Upstream, t.Endpoint}}
	ofTargetUpstream := func(r *drainRecord) bool { return r.place.Upstream == t.Upstream }
	return func(e Subject) bool {
		tookAddress := t.GoneName != "" && e.Name != t.GoneName
		if e.Address != t.Endpoint || tookAddress {
			return false
		}
		return d.namesUpstream(asRecord, e.Upstream) || slices.ContainsFunc(d.about(e), ofTargetUpstream)
	}
}
