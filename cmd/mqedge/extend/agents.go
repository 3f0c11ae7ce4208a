package extend

import (
	"errors"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/yamledit"
	"github.com/mqedge/mqedge/configs"
)

// thisHost stands for the host of all loopback addresses.
const thisHost = "localhost"

// spareAdmin is the admin address of an agent if a sidecar or the edge has the usual one.
const spareAdmin = "127.0.0.1:9903"

// agents has what each host is to announce. Each gets a file of its own, because the nodes keep their names.
type agents map[string][]starter.Announcement

// NeedsPorts reports whether new agents can learn the ports of an upstream only from the operator.
func (s *Site) NeedsPorts() bool {
	return !s.usesGossip() && s.hasUpstream(func(u *configs.Upstream) bool { return len(u.Endpoints) == 0 })
}

func agentName(host string) string { return "agent-" + strings.ReplaceAll(host, ":", "_") + ".yaml" }

// IsAgentOfOneHost reports whether a file is named after the host of its nodes, where it is installed as [starter.AgentName].
func IsAgentOfOneHost(path string) bool {
	matches, _ := filepath.Match(agentName("*"), filepath.Base(path)) // The pattern is valid.
	return matches
}

// announce gives the endpoints of an upstream to the agents of their hosts.
func (s *Site) announce(all agents, upstream, service string, isRemote func(address string) bool) {
	u := s.Config().Upstreams[upstream]
	common := starter.Announcement{Service: service, SendProxy: u.SendProxy, Check: "tcp"}
	if s.isPlainMQTT(upstream) {
		common.Check = "mqtt"
		if len(u.Endpoints) == 0 { // The DNS knows the hosts, so they share one file with the operator's ports.
			all[thisHost] = append(all[thisHost], s.setup.PortAnnouncements(common)...)
		}
	}
	for _, e := range u.Endpoints {
		if key := unannounceable(e); key != "" {
			s.say("upstream %s: keep %s in the list, and do not announce it, because an announcement cannot have %s", upstream, e.Address, key)
			continue
		}
		host, address := locate(e.Address)
		if own := s.listenerAt(address); own != "" && (host == thisHost || !isRemote(e.Address)) {
			s.say("upstream %s: keep %s in the list, and do not announce it, because mqedge itself listens on %s, so clients could loop. "+
				"To announce the node, list it by another IP address that all edges can reach, or give it another port", upstream, e.Address, own)
			s.keepsLocalPort = true
			continue
		}
		a := common
		a.Address, a.Name, a.Node, a.Weight = address, e.Name, e.Node, e.Weight
		all[host] = append(all[host], a)
	}
}

// listenerAt returns the address of a listener that an agent on the edge's host may announce by this address, or "". That can happen only
// with a port alone, which the agent completes with an address of the host.
func (s *Site) listenerAt(announced string) string {
	for _, name := range slices.Sorted(maps.Keys(s.Config().Listeners)) {
		for _, bind := range s.Config().Listeners[name].Bind {
			host, port, _ := net.SplitHostPort(bind) // The file was checked.
			if announced == ":"+port && !net.ParseIP(host).IsLoopback() {
				return bind
			}
		}
	}
	return ""
}

// unannounceable returns a key of the endpoint that clients would bypass at its announced address, or "".
func unannounceable(e configs.Endpoint) string {
	switch {
	case e.Backup:
		return "backup"
	case e.MaxConnections > 0:
		return "max_connections"
	case e.CheckPort > 0:
		return "check_port"
	}
	return ""
}

// locate returns the host of a listed endpoint, and the address that its agent announces. An IP address stays, because it may be in another
// network than gossip. A host name cannot be announced, and the usual loopback address is of no use to other hosts.
func locate(listed string) (host, announced string) {
	host, port, _ := net.SplitHostPort(listed) // The file was checked.
	ip, err := netip.ParseAddr(host)
	switch {
	case err != nil:
		return strings.ToLower(host), ":" + port
	case host == "127.0.0.1" || host == "::1":
		return thisHost, ":" + port
	case ip.IsLoopback():
		return thisHost, listed
	}
	return host, listed
}

func (s *Site) createAgents(all agents) error {
	maps.DeleteFunc(all, func(_ string, announced []starter.Announcement) bool { return len(announced) == 0 })
	if s.setup.Docker { // The labels say what to announce, so all hosts share one file.
		all = agents{thisHost: nil}
	}
	if len(all) == 0 && s.keepsLocalPort {
		return errors.New("the agents would have nothing to announce: " +
			"list the nodes with other IP addresses or ports than those of mqedge's listeners")
	}
	if len(all) == 0 {
		return errors.New("the agents would have nothing to announce: if the file lists no endpoints, add the ports of the nodes, or --docker")
	}
	for _, host := range slices.Sorted(maps.Keys(all)) {
		name := agentName(host)
		// Under the plain name, the file of another host could be started on this one, and announce the edge after all.
		if isOnlyHost := len(all) == 1 && (host == thisHost || !s.keepsLocalPort); isOnlyHost {
			name = starter.AgentName
		}
		setup := s.setup
		setup.NodePorts, setup.Announced = nil, all[host]
		content, err := yamledit.Apply(string(setup.AgentFile()), s.clusterSettings()...)
		if err != nil {
			return err
		}
		if slices.Contains(s.setup.Occupied, starter.AgentAdmin) {
			content = strings.ReplaceAll(content, starter.AgentAdmin, spareAdmin) // A comment has it too.
		}
		s.created = append(s.created, Output{Name: s.Path(name), Content: content})
	}
	return nil
}

// clusterSettings returns the keys that an agent needs to join edges that already gossip.
func (s *Site) clusterSettings() (changes []yamledit.Change) {
	for _, key := range []string{"key_file", "label"} {
		if written, _ := yamledit.Scalar(s.edge.text, "gossip", key); written != "" {
			changes = append(changes, yamledit.Change{Path: []string{"gossip", key}, Value: strconv.Quote(written)})
		}
	}
	return changes
}
