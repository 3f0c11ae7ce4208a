package doctor

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/emqxenv"
	"github.com/mqedge/mqedge/internal/shellword"
)

func (p Process) String() string {
	if name := p.node(); name != "" {
		return fmt.Sprintf("EMQX %s (pid %d)", name, p.PID)
	}
	return fmt.Sprintf("%s (pid %d)", p.Name, p.PID)
}

// node returns the name of an EMQX node, or "" if it is not known.
func (p Process) node() string {
	for i, a := range p.Args {
		if (a == "-name" || a == "-sname") && i+1 < len(p.Args) {
			return p.Args[i+1]
		}
	}
	return p.Env.NodeName()
}

// emqx checks the EMQX nodes that run on this host.
func emqx(s subject) []Finding {
	return slices.Concat(emqxPorts(s), emqxOpenFiles(s))
}

// emqxPorts finds EMQX nodes that share a network, such as containers with --network host, and need the same ports.
func emqxPorts(s subject) []Finding {
	byNetwork := make(map[string][]Process)
	for _, p := range s.host.Processes {
		if p.isEMQX() {
			byNetwork[p.Network] = append(byNetwork[p.Network], p)
		}
	}
	var out []Finding
	for _, network := range slices.Sorted(maps.Keys(byNetwork)) {
		nodes := byNetwork[network]
		switch {
		case len(nodes) < 2:
		case network == "":
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("%d EMQX nodes run on this host, but this user cannot see whether their ports conflict", len(nodes)),
				Why: "Run doctor as root.", Commands: []string{"sudo mqedge doctor"},
			})
		default:
			out = append(out, s.host.networkConflicts(nodes)...)
		}
	}
	return out
}

// networkConflicts finds conflicts between nodes that share a network namespace.
func (h *Host) networkConflicts(nodes []Process) []Finding {
	var out []Finding
	byManualRPCPort := make(map[int][]Process)
	for i, a := range nodes {
		for _, b := range nodes[i+1:] {
			out = append(out, h.pairConflicts(a, b)...)
		}
		if a.Env.RPCDiscovery() == "manual" {
			port := a.Env.ManualRPCPort()
			byManualRPCPort[port] = append(byManualRPCPort[port], a)
		}
	}
	for _, port := range slices.Sorted(maps.Keys(byManualRPCPort)) {
		var colliding []string
		for _, a := range byManualRPCPort[port] {
			if slices.ContainsFunc(byManualRPCPort[port], func(b Process) bool { return a.PID != b.PID && !h.onDifferentIPs(a, b, port) }) {
				colliding = append(colliding, a.String())
			}
		}
		if colliding == nil {
			continue
		}
		out = append(out, Finding{
			Severity: Error, What: fmt.Sprintf("%d EMQX nodes on one network need the same RPC port, %d", len(colliding), port),
			Why: fmt.Sprintf("Their rpc.port_discovery is manual (the default of the Docker image), so all nodes of a cluster use one port. "+
				"With stateless, each node uses %d plus the number in its name. All nodes of the cluster must use the same setting.", emqxenv.RPCPort),
			Details:  colliding,
			Commands: []string{"docker run -e EMQX_RPC__PORT_DISCOVERY=stateless …"},
		})
	}
	if len(byManualRPCPort) > 1 {
		out = append(out, Finding{
			Severity: Note, What: "EMQX nodes on one network are manually configured with different RPC ports",
			Why: "This does not work within one cluster, because each node expects the others on its own RPC port. Set EMQX_RPC__PORT_DISCOVERY=stateless on all of them.",
		})
	}
	return out
}

// pairConflicts finds names and ports that two nodes have in common.
func (h *Host) pairConflicts(a, b Process) []Finding {
	var out []Finding
	first, second := a.node(), b.node()
	switch {
	case first == "" || second == "":
	case first == second:
		out = append(out, Finding{
			Severity: Error, What: fmt.Sprintf("two EMQX nodes on one network have the name %s (pids %d and %d)", first, a.PID, b.PID),
			Why:      "They need the same ports, and only one of them can join a cluster. Give each name a different number.",
			Commands: []string{"docker run -e EMQX_NODE_NAME=" + shellword.Quote(withNextNumber(first)) + " …"},
		})
	case emqxenv.NodeNumber(first) == emqxenv.NodeNumber(second) && !h.onDifferentIPs(a, b, emqxenv.ClusterPort+emqxenv.NodeNumber(first)):
		n := emqxenv.NodeNumber(first)
		out = append(out, Finding{
			Severity: Error, What: fmt.Sprintf("%s and %s both use the cluster port %d", a, b, emqxenv.ClusterPort+n),
			Why:      fmt.Sprintf("The cluster port is %d plus the number before the @ in the node's name, and the RPC port is %d plus that number. Give the nodes different numbers.", emqxenv.ClusterPort, emqxenv.RPCPort),
			Commands: []string{"docker run -e EMQX_NODE_NAME=" + shellword.Quote(withNextNumber(second)) + " …"},
		})
	}
	theirs := b.Env.ConfiguredPorts()
	ours := a.Env.ConfiguredPorts()
	for _, port := range slices.Sorted(maps.Keys(ours)) {
		if l, both := theirs[port]; both && !h.onDifferentIPs(a, b, port) {
			out = append(out, Finding{
				Severity: Error, What: fmt.Sprintf("%s and %s both listen on port %d", a, b, port),
				Why: "Nodes that share a network need different ports.", Commands: []string{fmt.Sprintf("docker run -e %s=%d …", shellword.Quote(l.From), port+1)},
			})
		}
	}
	return out
}

// onDifferentIPs reports whether two nodes are known to use a port at different addresses.
func (h *Host) onDifferentIPs(a, b Process, port int) bool {
	first, second := h.boundTo(a, port), h.boundTo(b, port)
	return first.IsValid() && second.IsValid() && first != second
}

// boundTo returns the address at which a node listens on a port, or else is configured to. It is invalid if that is unknown or a wildcard.
func (h *Host) boundTo(p Process, port int) netip.Addr {
	for _, s := range h.Sockets {
		if ip := s.Local.Addr().Unmap(); s.Listen && s.PID == p.PID && int(s.Local.Port()) == port && !ip.IsUnspecified() {
			return ip
		}
	}
	return p.Env.ConfiguredPorts()[port].IP
}

// withNextNumber turns emqx1@host into emqx2@host.
func withNextNumber(node string) string { return withNumber(node, emqxenv.NodeNumber(node)+1) }

func withNumber(node string, number int) string {
	name, host, _ := strings.Cut(node, "@")
	return fmt.Sprintf("%s%d@%s", strings.TrimRight(name, "0123456789"), number, host)
}
