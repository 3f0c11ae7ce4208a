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

// everyHost is the key in [announcementsByHost] for a file that all hosts share. That file also announces any loopback endpoints.
const everyHost = thisHost

// fallbackAdminAddress is the admin address of an agent if a sidecar or the edge has the usual one.
const fallbackAdminAddress = "127.0.0.1:9903"

// announcementsByHost has the endpoints that each host's agent is to announce. An agent is an mqedge process that tells the edges about
// the EMQX nodes on its host. Each host gets its own file, because the announcements repeat the node names from the edge's file.
type announcementsByHost map[string][]starter.Announcement

// NeedsPorts reports whether new agents can learn the ports of an upstream only from the operator.
func (s *Site) NeedsPorts() bool {
	return !s.usesGossip() && s.hasUpstream(func(u *configs.Upstream) bool { return len(u.Endpoints) == 0 })
}

func agentFileName(host string) string {
	return "agent-" + strings.ReplaceAll(host, ":", "_") + ".yaml"
}

// IsAgentOfOneHost reports whether a file is named after the host of its nodes, where it is installed as [starter.AgentName].
func IsAgentOfOneHost(path string) bool {
	matches, _ := filepath.Match(agentFileName("*"), filepath.Base(path)) // The pattern is valid.
	return matches
}

// planAnnouncements assigns the endpoints of an upstream to the agents of their hosts.
func (s *Site) planAnnouncements(all announcementsByHost, upstream, service string, isRemote func(address string) bool) {
	u := s.Config().Upstreams[upstream]
	common := starter.Announcement{Service: service, SendProxy: u.SendProxy, Check: "tcp"}
	if s.isPlainMQTT(upstream) {
		common.Check = "mqtt"
		if len(u.Endpoints) == 0 { // With discovery such as DNS, the hosts are unknown, so all share one file with the operator's ports.
			all[everyHost] = append(all[everyHost], s.setup.PortAnnouncements(common)...)
		}
	}
	for _, e := range u.Endpoints {
		if key := unannounceableKey(e); key != "" {
			s.say("upstream %s: keep %s in the list, and do not announce it, because an announcement cannot have %s", upstream, e.Address, key)
			continue
		}
		host, address := hostAndAnnouncedAddress(e.Address)
		if bind := s.collidingListener(address); bind != "" && (host == thisHost || !isRemote(e.Address)) {
			s.say("upstream %s: keep %s in the list, and do not announce it, because mqedge itself listens on %s, so clients could loop. "+
				"To announce the node, list it by another IP address that all edges can reach, or give it another port", upstream, e.Address, bind)
			s.skippedLocalNode = true
			continue
		}
		a := common
		a.Address, a.Name, a.Node, a.Weight = address, e.Name, e.Node, e.Weight
		all[host] = append(all[host], a)
	}
}

// collidingListener returns the bind address of an mqedge listener that the announcement could lead to, or "". An agent completes an
// address such as ":1883" with its host's IP address. On the edge's host, the result may be the edge's own listener instead of the node.
func (s *Site) collidingListener(announced string) string {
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

// unannounceableKey returns a setting of the endpoint that an announcement cannot carry, or "". The setting would not apply to clients at
// the announced address.
func unannounceableKey(e configs.Endpoint) string {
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

// hostAndAnnouncedAddress returns the host of a listed endpoint, and the address that its agent announces. An IP address stays, because it
// may be in another network than gossip. Only the port remains of a host name, which cannot be announced, and of 127.0.0.1 and ::1, which
// other hosts cannot reach.
func hostAndAnnouncedAddress(listed string) (host, announced string) {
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

func (s *Site) createAgents(all announcementsByHost) error {
	maps.DeleteFunc(all, func(_ string, announced []starter.Announcement) bool { return len(announced) == 0 })
	if s.setup.Docker { // The labels say what to announce, so all hosts share one file.
		all = announcementsByHost{everyHost: nil}
	}
	if len(all) == 0 && s.skippedLocalNode {
		return errors.New("the agents would have nothing to announce: " +
			"list the nodes with other IP addresses or ports than those of mqedge's listeners")
	}
	if len(all) == 0 {
		return errors.New("the agents would have nothing to announce: if the file lists no endpoints, add the ports of the nodes, or --docker")
	}
	for _, host := range slices.Sorted(maps.Keys(all)) {
		name := agentFileName(host)
		// A single file is called agent.yaml, unless it is for another host and a local node was skipped. The operator might then start
		// it here, where its ":port" would announce the edge's own listener.
		if isOnlyHost := len(all) == 1 && (host == thisHost || !s.skippedLocalNode); isOnlyHost {
			name = starter.AgentName
		}
		setup := s.setup
		setup.NodePorts, setup.Announced = nil, all[host]
		content, err := yamledit.Apply(string(setup.AgentFile()), s.clusterSettings()...)
		if err != nil {
			return err
		}
		if slices.Contains(s.setup.Occupied, starter.AgentAdmin) {
			content = strings.ReplaceAll(content, starter.AgentAdmin, fallbackAdminAddress) // This also replaces the address in a YAML comment.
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
