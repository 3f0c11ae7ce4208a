package starter

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// GossipPort is the port at which edges gossip, unless their addresses have another.
const GossipPort = "7946"

// AgentAdmin is the admin address of an agent. An edge on the same host has the default one.
const AgentAdmin = "127.0.0.1:9902"

// AgentFile returns the configuration of an agent, which is the same for every EMQX host. With hooks, the agent is also the sidecar.
func (s Setup) AgentFile() []byte { return s.render("agent.yaml.tmpl") }

// HasAgents reports whether agents announce the nodes to the edges.
func (s Setup) HasAgents() bool { return len(s.Edges) > 0 }

// Discovers reports whether the nodes are unknown until an agent or the Docker Engine names them.
func (s Setup) Discovers() bool { return s.HasAgents() || s.Docker }

// EdgeServesHooks reports whether the edge's file has the hooks. Agents, if any, serve them instead, because they are on the nodes' hosts.
func (s Setup) EdgeServesHooks() bool { return len(s.Hooks) > 0 && !s.HasAgents() }

// EdgeGossipPort returns the port at which the edges gossip. The setup must have agents.
func (s Setup) EdgeGossipPort() string { return portOf(s.Edges[0]) }

// AgentGossipPort returns the port after that of the edges, so that an agent and an edge can share a host.
func (s Setup) AgentGossipPort() string {
	port, _ := strconv.Atoi(s.EdgeGossipPort()) // The check of the file reports an invalid address.
	return strconv.Itoa(port + 1)
}

// GossipBind returns the address at which a member listens on this port. It includes IPv6 if an edge has such an address.
func (s Setup) GossipBind(port string) string {
	isIPv6 := func(address string) bool { return strings.Contains(hostOf(address), ":") }
	if slices.ContainsFunc(s.Edges, isIPv6) {
		return net.JoinHostPort("::", port)
	}
	return net.JoinHostPort("0.0.0.0", port)
}
