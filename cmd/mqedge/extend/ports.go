package extend

import "github.com/mqedge/mqedge/configs"

// MaxPorts returns the highest number of ports that one node is known to have for a gossip service, and at least 1. Call it after
// [Site.AddSettings], which names the nodes.
func (s *Site) MaxPorts(service string) int {
	ports := 1
	for _, name := range s.brokerUpstreams() {
		if s.serviceOf(name) != service {
			continue
		}
		listed := s.Config().Upstreams[name].Endpoints
		ports = max(ports, maxOccurrences(listedNodes(listed)))
		if len(listed) == 0 && s.isPlainMQTT(name) { // Only the operator knows the ports.
			for _, ofNode := range s.setup.NodePorts {
				ports = max(ports, len(ofNode))
			}
		}
	}
	for _, f := range s.files() {
		ports = max(ports, maxOccurrences(f.announcedNodes(service)))
	}
	return ports
}

// listedNodes returns the node of each endpoint that has one, and may be announced.
func listedNodes(endpoints []configs.Endpoint) (nodes []string) {
	for _, e := range endpoints {
		if e.Node != "" && unannounceable(e) == "" {
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}

// announcedNodes returns the node of each announcement of a service that has one.
func (f *file) announcedNodes(service string) (nodes []string) {
	if f.config.Gossip == nil {
		return nil
	}
	for _, a := range f.config.Gossip.Announce {
		if a.Node != "" && a.Service == service {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

// maxOccurrences returns how often the most frequent name occurs.
func maxOccurrences(names []string) (n int) {
	counts := make(map[string]int)
	for _, name := range names {
		counts[name]++
		n = max(n, counts[name])
	}
	return n
}
