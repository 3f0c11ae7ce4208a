package extend

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// AddDiscovery lets the upstreams also use the endpoints that Docker labels or agents (mqedge processes on the EMQX hosts) announce. It
// plans the agents' files, and returns the services that are new to the edge.
func (s *Site) AddDiscovery(isRemote func(address string) bool) (services []string, err error) {
	if err := s.addMembership(); err != nil {
		return nil, err
	}
	if hasGossipUpstream := s.usesGossip(); hasGossipUpstream || !s.IsEdge() {
		return nil, nil
	}
	upstreams := s.brokerUpstreams()
	if len(upstreams) == 0 {
		return nil, fmt.Errorf("%s has no listener for MQTT: give one protocol: mqtt, or add node: NAME to the endpoints of the brokers", s.edge.name)
	}
	agents := make(announcementsByHost)
	for _, name := range upstreams {
		if reason := reasonAgainstGossip(s.Config().Upstreams[name]); reason != "" {
			s.say("upstream %s uses only its list of endpoints, because %s", name, reason)
			continue
		}
		service := s.serviceOf(name)
		services = append(services, service)
		s.edge.set(upstreamPath(name, "gossip"), starter.Value(service), "also uses the endpoints that are announced as this service")
		s.planAnnouncements(agents, name, service, isRemote)
	}
	if !s.setup.HasAgents() || len(services) == 0 {
		return services, nil
	}
	return services, s.createAgents(agents)
}

// PresentServices returns the gossip services that the brokers' upstreams use already.
func (s *Site) PresentServices() (services []string) {
	for _, name := range s.brokerUpstreams() {
		if service := s.Config().Upstreams[name].Gossip; service != "" && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	return services
}

// serviceOf returns the gossip service of a brokers' upstream. If the edge has none yet, that is the name that [Site.AddDiscovery] uses.
func (s *Site) serviceOf(upstream string) string {
	switch {
	case s.usesGossip():
		return s.Config().Upstreams[upstream].Gossip
	case len(s.brokerUpstreams()) == 1:
		return starter.Service
	}
	return upstream
}

// reasonAgainstGossip returns why announced endpoints could harm the clients of an upstream, or "".
func reasonAgainstGossip(u *configs.Upstream) string {
	switch {
	case u.HashStrict:
		return "other addresses would change which broker its strict hash chooses. If the brokers are one EMQX cluster, and clients with the " +
			"same key need not share a node, remove hash_strict, delete the files that init writes now, and run init again. You can then " +
			"also remove mqtt.retry from the listeners that have no other strict upstream"
	case u.Balance == "hash" && !u.SharedSessions:
		return "other addresses would change which broker its hash chooses"
	case u.Balance == "first":
		return "balance: first depends on their order"
	case u.TLS != nil && u.TLS.ServerName == "":
		return "the brokers' certificates may lack the announced addresses; set tls.server_name first"
	}
	return ""
}

// addMembership adds a gossip section, or completes those that exist.
func (s *Site) addMembership() error {
	present := s.Config().Gossip
	if present == nil {
		s.edge.setSection([]string{"gossip"}, s.setup.GossipSection())
		return nil
	}
	bind, _ := netip.ParseAddrPort(present.Bind) // The file was checked.
	if s.setup.HasAgents() && bind.Addr().IsLoopback() {
		return fmt.Errorf("%s: gossip.bind is %s, which other hosts cannot reach: change it to 0.0.0.0:%d", s.edge.name, bind, bind.Port())
	}
	for _, f := range append(s.agentFiles(), s.edge) {
		f.addJoinAddresses(s.setup.Edges)
	}
	getsNewAgents := s.setup.HasAgents() && s.IsEdge() && !s.usesGossip()
	if !s.setup.Docker || getsNewAgents { // New agents get the docker section in their own file.
		return nil
	}
	for _, f := range s.filesOfNodeHosts() {
		if f.config.Gossip.Docker == nil {
			f.setSection([]string{"gossip", "docker"}, s.setup.DockerSection())
		}
	}
	return nil
}

// agentFiles returns the agents' files among the companions, which are the existing files beside the edge's.
func (s *Site) agentFiles() []*file {
	return slices.DeleteFunc(slices.Clone(s.companions), func(f *file) bool { return !f.isAgent() })
}

// filesOfNodeHosts returns the existing files of the processes that run beside the nodes.
func (s *Site) filesOfNodeHosts() []*file {
	if agents := s.agentFiles(); len(agents) > 0 {
		return agents
	}
	return []*file{s.edge}
}

// isAgent reports whether a companion announces nodes, or at least gossips and is not a sidecar, which balances a node's hook calls.
func (f *file) isAgent() bool {
	isSidecar := filepath.Base(f.name) == starter.SidecarName
	return f.config.Announces() || (f.config.Gossip != nil && !isSidecar)
}

// addJoinAddresses adds the edges that gossip.join lacks.
func (f *file) addJoinAddresses(edges []string) {
	known := slices.Clone(f.config.Gossip.Join)
	for _, edge := range edges {
		switch {
		case slices.Contains(known, edge):
			continue
		case len(known) == 0:
			f.set([]string{"gossip", "join"}, "["+starter.Value(edge)+"]", "")
		default:
			f.set([]string{"gossip", "join", strconv.Itoa(len(known))}, starter.Value(edge), "")
		}
		known = append(known, edge)
	}
}
