package intent

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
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

// contradicts reports whether two labels cannot be those of one endpoint. The host of a container does not count, because its agent may get another name.
func (l label) contradicts(other label) bool {
	if l.node != "" && other.node != "" {
		return shortNode(l.node) != shortNode(other.node)
	}
	return l.name != "" && other.name != "" && l.name != other.name
}

// shortNode returns the name of a node without the host of its container.
func shortNode(node string) string {
	short, _, _ := strings.Cut(node, "@")
	return short
}

func hostOf(address string) string { return address[:max(strings.LastIndexByte(address, ':'), 0)] }

// about returns all records that concern an endpoint.
func (d *Drains) about(e Subject) (found []*drainRecord) {
	for _, r := range d.byAddress[e.Address] {
		if d.reaches(r, e.Upstream) && !d.excludes(r, e) {
			found = append(found, r)
		}
	}
	for _, r := range slices.Concat(d.byPod[d.listed[e.Place].Pod], d.away[e.label()]) {
		if r.place.Address != e.Address && d.names(r, e.Upstream) {
			found = append(found, r)
		}
	}
	// A deletion has no value that could say more than its key, so it concerns whatever a drain with that key does.
	for _, r := range found {
		for _, other := range d.byAddress[r.place.Address] {
			if other.Key == r.Key && !other.live && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	for i := range d.groups {
		if r := &d.groups[i]; r.includes(e) && !d.excludes(r, e) {
			found = append(found, r)
		}
	}
	return found
}

// names reports whether a record has the current or a former name of an upstream. The connections of a removed upstream can belong to any other now.
func (d *Drains) names(r *drainRecord, upstream string) bool {
	former, configured := d.former[upstream]
	return !configured || r.place.Upstream == upstream || slices.Contains(former, r.place.Upstream) || slices.Contains(r.Former, upstream)
}

// reaches reports whether a record concerns its address in an upstream. A drain passes to every upstream that may be the successor of its own: one that was
// added later, and any other once a later configuration leaves its own without the address. It never passes to one that the command could have
// named, and did not.
func (d *Drains) reaches(r *drainRecord, upstream string) bool {
	if d.names(r, upstream) {
		return true
	}
	if !r.live || slices.ContainsFunc(d.former.all(upstream), func(name string) bool { return slices.Contains(r.SkippedUpstreams, name) }) {
		return false
	}
	own, listed := d.listed[r.place]
	return r.Stamp <= d.added[upstream] || r.SkippedUpstreams != nil && r.Stamp < d.changed && !(listed && own.exists())
}

// excludes reports whether an endpoint has only taken the address or the name of the one that was drained.
func (d *Drains) excludes(r *drainRecord, e Subject) bool {
	now := d.listed[e.Place]
	if now.Pod != "" && (r.Pod != "" && r.Pod != now.Pod || r.pods != nil && !slices.Contains(r.pods, now.Pod)) {
		return true
	}
	was := r.subject().label()
	if r.moved && (r.DrainedWithHost != "" || was != e.label()) {
		return true
	}
	// A name in a file may be changed at will, and each source has its own names.
	comparable := now.Source != "" && now.Source != "static" && (r.Source == "" || r.Source == now.Source)
	return comparable && was.contradicts(e.label())
}

// locate notes whether the endpoint of a drain has left its address.
func (d *Drains) locate(r *drainRecord) {
	if r.DrainedWithHost != "" {
		hosts := d.hostsOf(r.DrainedWithHost)
		r.moved = len(hosts) > 0 && !slices.Contains(hosts, hostOf(r.place.Address))
	}
	if !r.Unique {
		return
	}
	own, elsewhere := r.subject().label(), false
	for p, e := range d.listed {
		if e.label() != own || !e.exists() || !d.names(r, p.Upstream) {
			continue
		}
		if p.Address == r.place.Address {
			return
		}
		elsewhere = true
	}
	r.moved, d.away[own] = elsewhere, append(d.away[own], r)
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

// members returns a function that reports whether an endpoint belongs to the node or the host of a target.
func (d *Drains) members(t Target) func(Subject) bool {
	if t.Node != "" {
		return func(e Subject) bool { return e.Node == t.Node }
	}
	nodes := []string{t.Host}
	for _, e := range d.listed {
		if e.Name == t.Host && e.Node != "" {
			nodes = append(nodes, e.Node)
		}
	}
	named := func(e Subject) bool { return onHost(e, t.Host) || slices.Contains(nodes, e.Node) }
	// The command has judged the addresses by what its edge knew then. What this edge knows now can only rule some of them out.
	addresses, current := strings.Fields(t.Addresses), d.hostsOf(t.Host)
	addresses = slices.DeleteFunc(addresses, func(host string) bool {
		return len(current) > 0 && !slices.Contains(current, host) || d.shares(host, named)
	})
	return func(e Subject) bool { return named(e) || unnamedOn(e, addresses) }
}

// shares reports whether a host has an endpoint with a name or a node besides its own ones.
func (d *Drains) shares(host string, own func(Subject) bool) bool {
	for p, e := range d.listed {
		if e.label() != (label{}) && balancer.IsOnHost(p.Address, host) && !own(Subject{p, e.Name, e.Node}) {
			return true
		}
	}
	return false
}

// onHost reports whether an endpoint has this host in its address, or as its name.
func onHost(e Subject, host string) bool { return e.Name == host || balancer.IsOnHost(e.Address, host) }

func unnamedOn(e Subject, hosts []string) bool {
	return e.label() == label{} && slices.ContainsFunc(hosts, func(host string) bool { return balancer.IsOnHost(e.Address, host) })
}

// Means returns a function that reports whether a target from [State.Find] includes an endpoint.
func (d *Drains) Means(t Target) func(Subject) bool {
	if kind, key := t.record(); kind == KindHostDrain {
		member := d.members(t)
		return func(e Subject) bool {
			return member(e) || slices.ContainsFunc(d.about(e), func(r *drainRecord) bool { return r.live && slices.Contains(r.Hosts, key) })
		}
	}
	named := &drainRecord{place: Place{t.Upstream, t.Endpoint}}
	return func(e Subject) bool {
		return e.Address == t.Endpoint &&
			(d.names(named, e.Upstream) || slices.ContainsFunc(d.about(e), func(r *drainRecord) bool { return r.place.Upstream == t.Upstream }))
	}
}
