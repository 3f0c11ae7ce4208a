package hookgate

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// This file matches nodes with loopback names, which belong to the host that their calls come from.

// hostID is an address or a name of another host, or thisHost.
type hostID string

// thisHost stands for all addresses of the host on which this process runs.
const thisHost hostID = "this host"

func (m matcher) hostID(host string) hostID {
	if m.isOwn(host) {
		return thisHost
	}
	return hostID(host)
}

func (m matcher) hostIDs(hosts []string) []hostID {
	var ids []hostID
	for _, host := range hosts {
		ids = append(ids, m.hostID(host))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// callingHost returns the host that a node's calls come from.
func (m matcher) callingHost(r report) hostID { return m.hostID(cmp.Or(r.Host, r.Source).String()) }

// hostsOfNode returns the hosts on which a node may run.
func (m matcher) hostsOfNode(r report) []hostID {
	hosts := []hostID{m.callingHost(r)}
	if !isLoopbackName(r.Node) {
		hosts = append(hosts, m.hostIDs(m.aliases(r.hostInName()))...)
	}
	return hosts
}

// hostsOfEndpoint returns the host of an endpoint's address, and those of the members that announce it.
func (m matcher) hostsOfEndpoint(address string) []hostID {
	hosts := m.aliases(hostOf(address))
	for _, member := range m.announcers[address] {
		hosts = append(hosts, member.String())
	}
	return m.hostIDs(hosts)
}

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
	case hasOther(m.residents[host], r.Node):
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
