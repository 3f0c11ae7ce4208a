package hookgate

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/exhook"
)

// This file decides what a report is about.
//
// A node is identified by its name. A loopback name such as emqx@127.0.0.1 means another node on each host, so in a cluster of several
// hosts it is qualified by the host that the node's calls come from. An address alone identifies no node, because others share or inherit it.

// nodeID identifies an EMQX node; see the fields of [subject].
type nodeID struct {
	name string
	host netip.Addr
}

func (id nodeID) key() string {
	if id.host.IsValid() {
		return id.name + " on " + id.host.String()
	}
	return id.name
}

// subject identifies a report. The hooks that check clients are reported separately, because a node can have several exhook entries, and
// a call of message.publish says nothing about the entry that authenticates.
type subject struct {
	Node   string     `json:"node"`
	Host   netip.Addr `json:"host,omitzero"`    // The host that a loopback name belongs to. It is zero if the name suffices.
	Checks bool       `json:"checks,omitempty"` // The report is about hooks that include client.authenticate or client.authorize.
}

func (s subject) id() nodeID { return nodeID{s.Node, s.Host} }

// kind returns the kind of the subject's record.
func (s subject) kind() string {
	if s.Host.IsValid() {
		return HostKind
	}
	return Kind
}

func (s subject) key() string {
	if s.Checks {
		return "checks " + s.id().key()
	}
	return "other " + s.id().key()
}

// shortName returns the part of the node's name before the @.
func (s subject) shortName() string {
	name, _, _ := strings.Cut(s.Node, "@")
	return name
}

// hostInName returns the part of the node's name after the @.
func (s subject) hostInName() string {
	_, host, _ := strings.Cut(s.Node, "@")
	return canonical(host)
}

func isLoopbackName(node string) bool { return isLoopback(subject{Node: node}.hostInName()) }

// subjectOf returns what an observation is about. A sidecar that has never reached a provider does not know the hooks, but all nodes of
// an EMQX cluster have the same.
func (g *Gate) subjectOf(o exhook.Observation) subject {
	s := subject{Node: o.Node, Host: g.hostOfObserved(o), Checks: o.ChecksClients}
	if !o.HooksKnown {
		for _, other := range g.reports {
			s.Checks = s.Checks || other.Checks && !other.ended() && other.Cluster == o.Cluster
		}
	}
	return s
}

// hostOfObserved returns the Host of an observation's subject. That is decided once, because a virtual IP address can leave this host
// after a local node has called from it.
func (g *Gate) hostOfObserved(o exhook.Observation) netip.Addr {
	if !isLoopbackName(o.Node) {
		return netip.Addr{}
	}
	asLocal := subject{Node: o.Node, Host: g.member().Addr(), Checks: o.ChecksClients}
	if r, found := g.reports[asLocal]; found && r.At.Equal(o.At) {
		return r.Host
	}
	return g.hostOfCaller(o.Node, o.Source.Unmap())
}

// hostOfCaller returns the Host for a node that calls this process from a source address. This host is known to others by its gossip
// address. The result is zero if no other host gets the report, or could tell which host the source is.
func (g *Gate) hostOfCaller(node string, source netip.Addr) netip.Addr {
	if !isLoopbackName(node) {
		return netip.Addr{}
	}
	member := g.member().Addr()
	// Other members may not be in such a network. With Docker's bridge, every host even has a 172.17.0.2 of its own.
	hasSourceButNoGossip := func(network netip.Prefix) bool { return network.Contains(source) && !network.Contains(member) }
	switch {
	case !member.IsValid() || member.IsLoopback():
		return netip.Addr{}
	case g.isOwn(source.String()):
		return member
	case slices.ContainsFunc(g.networks, hasSourceButNoGossip):
		return netip.Addr{}
	}
	return source
}

// shares reports whether other members get the reports about a subject. They must be able to tell which node it is.
func (g *Gate) shares(s subject) bool {
	if g.config.Member == nil {
		return false
	}
	return s.Host.IsValid() || !isLoopbackName(s.Node) || g.member().Addr().IsLoopback()
}

// isKnownOnlyByHost reports whether a node has a loopback name and calls only other members. Its name then means nothing beyond its host.
func (g *Gate) isKnownOnlyByHost(r report) bool {
	return r.Host.IsValid() && !g.observed[r.id()] && !g.owns(r)
}
