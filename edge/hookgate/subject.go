package hookgate

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/exhook"
)

// An observation is what this process has seen of an EMQX node's hook calls. It becomes a [report] of whether the node has its hooks.
// This file decides what a report is about.
//
// A node is identified by its name. A loopback name such as emqx@127.0.0.1 means a different node on each host. So if mqedge processes
// (members) gossip between hosts, such a name is qualified by the host that the node's hook calls come from. An address alone identifies no
// node, because other nodes share or inherit it.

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

// subject identifies a report. The auth hooks (see Checks) are reported separately, because a node can have several exhook entries, and
// a call of message.publish says nothing about the entry that authenticates.
type subject struct {
	Node   string     `json:"node"`
	Host   netip.Addr `json:"host,omitzero"`    // The host that a loopback name belongs to. It is zero if the name suffices.
	Checks bool       `json:"checks,omitempty"` // The hooks check clients: they include client.authenticate or client.authorize.
}

func (s subject) id() nodeID { return nodeID{s.Node, s.Host} }

// authReportKey returns the subject for the same node's auth hooks.
func (s subject) authReportKey() subject { return subject{Node: s.Node, Host: s.Host, Checks: true} }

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

// subjectOf returns what an observation is about. A sidecar that has never reached a hook server does not know the node's hooks. Checks
// is then taken from the reports about the same EMQX cluster, whose nodes all have the same hooks.
func (g *Gate) subjectOf(o exhook.Observation) subject {
	s := subject{Node: o.Node, Host: g.hostOfObserved(o), Checks: o.ChecksClients}
	if !o.HooksKnown {
		for _, other := range g.reports {
			s.Checks = s.Checks || other.Checks && !other.hasEnded() && other.Cluster == o.Cluster
		}
	}
	return s
}

// hostOfObserved returns the Host of an observation's subject. An observation that was once found to be local stays local. A node may call
// from a virtual IP address that later leaves this host, and the source would then look remote and change the subject.
func (g *Gate) hostOfObserved(o exhook.Observation) netip.Addr {
	if !isLoopbackName(o.Node) {
		return netip.Addr{}
	}
	asLocal := subject{Node: o.Node, Host: g.gossipAddr().Addr(), Checks: o.ChecksClients}
	if r, found := g.reports[asLocal]; found && r.At.Equal(o.At) { // r was made from this very observation.
		return r.Host
	}
	return g.hostOfCaller(o.Node, o.Source.Unmap())
}

// hostOfCaller returns the Host for a node that calls this process from a source address. This host is known to others by its gossip
// address. The result is zero if no other host gets the report, or if other hosts could not identify the source.
func (g *Gate) hostOfCaller(node string, source netip.Addr) netip.Addr {
	if !isLoopbackName(node) {
		return netip.Addr{}
	}
	gossipIP := g.gossipAddr().Addr()
	// If the source is in a local subnet that gossip does not use, its address may mean nothing to other members. With Docker's bridge,
	// every host even has a 172.17.0.2 of its own.
	hasSourceButNoGossip := func(network netip.Prefix) bool { return network.Contains(source) && !network.Contains(gossipIP) }
	switch {
	case !gossipIP.IsValid() || gossipIP.IsLoopback():
		return netip.Addr{}
	case g.isThisHost(source.String()):
		return gossipIP
	case slices.ContainsFunc(g.ownNetworks, hasSourceButNoGossip):
		return netip.Addr{}
	}
	return source
}

// isGossiped reports whether other members get the reports about a subject. They must be able to tell which node it is.
func (g *Gate) isGossiped(s subject) bool {
	if g.config.Member == nil {
		return false
	}
	isUnambiguous := s.Host.IsValid() || !isLoopbackName(s.Node)
	return isUnambiguous || g.gossipAddr().Addr().IsLoopback() // With gossip on loopback, all members are on this host.
}

// isLoopbackNodeOfOtherMember reports whether a node has a loopback name, and is known only from the reports of other members.
func (g *Gate) isLoopbackNodeOfOtherMember(r report) bool {
	return r.Host.IsValid() && !g.observed[r.id()] && !g.isOwnReport(r)
}
