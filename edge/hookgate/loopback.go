package hookgate

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// This file matches nodes with loopback names, which belong to the host that their calls come from.

// findLoopbackName returns the endpoint of a node with a loopback name. A node that calls this process is also found beyond the host that
// it seems to call from, because its calls may pass through NAT or a proxy.
func (m matcher) findLoopbackName(r report, x index) match {
	onItsHost := m.findOnCallingHost(r, x)
	if m.onlyByHost[r.subject] {
		return onItsHost
	}
	anywhere := m.findAnywhere(r, x)
	switch {
	case anywhere.address == "":
		return cmp.Or(onItsHost, anywhere)
	case m.isOnAnotherHost(r, anywhere.address, x):
		return onItsHost
	}
	return anywhere
}

// findOnCallingHost returns an endpoint on the calling host that has the node's name or short name, or else one of the only node there.
func (m matcher) findOnCallingHost(r report, x index) match {
	host := m.callingHost(r)
	there := x.byHostID[host]
	if named := withName(there, r.Node); len(named) > 0 {
		return only(named, "have its name")
	}
	if r.Source.IsLoopback() && !m.onlyByHost[r.subject] {
		return match{} // Every local process calls from there, so findLocal decides.
	}
	there = slices.DeleteFunc(slices.Clone(there), hasLoopbackName)
	named := withName(there, r.shortName())
	there = slices.DeleteFunc(there, func(e balancer.EndpointStatus) bool { return e.EMQXName != "" })
	switch {
	case len(named) > 0:
		return only(named, "are on "+string(host))
	case len(there) == 0:
		return match{}
	case hasOther(m.residents[host], r.Node), m.nameAnotherNode(there, r):
		return match{doubt: "several EMQX nodes are on " + string(host)}
	}
	return only(there, "are on "+string(host))
}

// isOnAnotherHost reports whether an endpoint is known not to be on the host of a node with a loopback name.
func (m matcher) isOnAnotherHost(r report, address string, x index) bool {
	calling, hosts := m.callingHost(r), m.hostsOfEndpoint(address)
	if !isLoopbackName(r.Node) || slices.Contains(hosts, calling) {
		return false
	}
	isAnnounced := len(m.announcers[address]) > 0
	hasOwnEndpoint := len(withName(x.byHostID[calling], r.Node)) > 0
	switch {
	case m.onlyByHost[r.subject]:
		return true
	case calling == thisHost && (isAnnounced || hasOwnEndpoint):
		return true
	}
	// Another member reports a node of the same name there.
	return slices.ContainsFunc(m.known, func(other report) bool {
		return other.Node == r.Node && m.onlyByHost[other.subject] && slices.Contains(hosts, m.callingHost(other))
	})
}

// namesOf returns the names that the operator or a container's environment have given an endpoint. Some may be empty.
func namesOf(e balancer.EndpointStatus) []string { return []string{e.Name, e.Node, e.EMQXName} }

func withName(endpoints []balancer.EndpointStatus, name string) []balancer.EndpointStatus {
	return slices.DeleteFunc(slices.Clone(endpoints), func(e balancer.EndpointStatus) bool { return name == "" || !slices.Contains(namesOf(e), name) })
}

func hasLoopbackName(e balancer.EndpointStatus) bool {
	return slices.ContainsFunc(namesOf(e), isLoopbackName)
}
