package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
)

// isLocalHost reports whether all addresses of a host are known to be this host's.
func isLocalHost(h survey.Host) bool {
	ips := slices.Concat(h.V4, h.V6)
	return len(ips) > 0 && !slices.ContainsFunc(ips, isRemote)
}

// applyHostLookups updates the setup with the resolved hosts of s.Nodes, and returns the addresses that init is to probe. It records the
// nodes on other hosts, and advises on names with several addresses. If the only node is such a name, it may turn on DNS discovery.
func (r *initReport) applyHostLookups(s *starter.Setup, hosts []survey.Host) []string {
	for i, h := range hosts {
		if !isLocalHost(h) {
			s.RemoteNodes = append(s.RemoteNodes, s.Nodes[i])
		}
		if !h.MayBeSeveral() {
			continue
		}
		r.say("%s has several addresses: %s", h.Name, strings.Join(h.Addresses(), ", "))
		// DNS discovery takes each address for a node. It is not used for a name with both IPv4 and IPv6 addresses, because each node
		// would appear twice, and a drain would move only the clients of one address.
		if useDNSDiscovery := len(hosts) == 1 && !h.HasBothFamilies(); useDNSDiscovery {
			s.DNS = true
			r.advise(fmt.Sprintf("mqedge takes each address of %s for a node, and follows the DNS. If they are one node, give init only one of them.", h.Name))
			return h.Addresses()
		}
		r.advise(fmt.Sprintf("mqedge takes %s for one node, and does not balance over its addresses.", h.Name),
			"If they are several nodes, list one address of each under endpoints.")
	}
	return s.Nodes
}
