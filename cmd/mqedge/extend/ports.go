package extend

import (
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// MaxPorts returns the highest number of ports that one node is known to have for a gossip service, and at least 1. Call it after
// [Site.AddSettings], which names the nodes.
func (s *Site) MaxPorts(service string) int {
	ports := 1
	for _, name := range s.brokerUpstreams() {
		if s.serviceOf(name) != service {
			continue
		}
		listed := s.Config().Upstreams[name].Endpoints
		ports = max(ports, listedPorts(listed).maxPerNode())
		if len(listed) == 0 && s.isPlainMQTT(name) { // Only the operator knows the ports.
			for _, ofNode := range s.setup.NodePorts {
				ports = max(ports, len(ofNode))
			}
		}
	}
	for _, f := range s.files() {
		ports = max(ports, f.announcedPorts(service).maxPerNode())
	}
	return ports
}

// listedPorts returns the ports of the endpoints that may be announced.
func listedPorts(endpoints []configs.Endpoint) nodePorts {
	ports := make(nodePorts)
	for _, e := range endpoints {
		if unannounceableKey(e) == "" {
			ports.add(e.Node, e.Address)
		}
	}
	return ports
}

func (f *file) announcedPorts(service string) nodePorts {
	if f.config.Gossip == nil {
		return nil
	}
	ports := make(nodePorts)
	for _, a := range f.config.Gossip.Announce {
		if a.Service == service {
			ports.add(a.Node, a.Address)
		}
	}
	return ports
}

// nodePorts is the set of ports of each named node. A port counts once, even if it is listed at several addresses.
type nodePorts map[string]map[string]bool

func (p nodePorts) add(node, address string) {
	if node == "" {
		return
	}
	if p[node] == nil {
		p[node] = make(map[string]bool)
	}
	port := address[strings.LastIndexByte(address, ':')+1:]
	p[node][port] = true
}

func (p nodePorts) maxPerNode() (n int) {
	for _, ports := range p {
		n = max(n, len(ports))
	}
	return n
}
