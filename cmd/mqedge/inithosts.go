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

// locate notes in the setup where its nodes are, and returns the addresses to ask.
func (r *initReport) locate(s *starter.Setup, hosts []survey.Host) []string {
	for i, h := range hosts {
		if !isLocalHost(h) {
			s.RemoteNodes = append(s.RemoteNodes, s.Nodes[i])
		}
		if !h.MayBeSeveral() {
			continue
		}
		r.say("%s has several addresses: %s", h.Name, strings.Join(h.Addresses(), ", "))
		// With both families, discovery would find each node twice, and a drain would empty only half of it.
		if len(hosts) == 1 && !h.HasBothFamilies() {
			s.DNS = true
			r.advise(fmt.Sprintf("mqedge takes each address of %s for a node, and follows the DNS. If they are one node, give init only one of them.", h.Name))
			return h.Addresses()
		}
		r.advise(fmt.Sprintf("mqedge takes %s for one node, and does not balance over its addresses.", h.Name),
			"If they are several nodes, list one address of each under endpoints.")
	}
	return s.Nodes
}
