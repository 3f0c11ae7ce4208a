package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/internal/emqxenv"
	"github.com/mqedge/mqedge/internal/portset"
	"github.com/mqedge/mqedge/internal/shellword"
)

// portConflicts finds containers that need a port which another program uses. This is the usual reason for a container that keeps
// restarting.
func portConflicts(s subject) []Finding {
	var out []Finding
	proposed := make(map[int]bool) // Ports that a remedy already suggests.
	for _, c := range s.host.hostPortContainers() {
		var taken []docker.Port
		var details []string
		for _, p := range c.Ports {
			if p.Default && !c.Failing {
				continue // A default port is only a guess, because a file in the container may configure another one.
			}
			if conflict := s.host.describeConflict(c, p); conflict != "" {
				taken = append(taken, p)
				details = append(details, fmt.Sprintf("%-5d  %s", p.At.Port(), conflict))
			}
		}
		if len(taken) > 0 {
			f := s.host.conflictFinding(c, taken, proposed)
			f.Details = details
			out = append(out, f)
		}
	}
	return out
}

func (h *Host) conflictFinding(c docker.Surveyed, taken []docker.Port, proposed map[int]bool) Finding {
	numbers := make([]string, len(taken))
	for i, p := range taken {
		numbers[i] = fmt.Sprint(p.At.Port())
	}
	what := "port " + numbers[0] + " is taken"
	if len(numbers) > 1 {
		what = "ports " + strings.Join(numbers, ", ") + " are taken"
	}
	severity, state := Error, "is running without some of its ports"
	why := "Stop the processes that use these ports, or recreate the container with other ports."
	switch {
	case c.Failing && c.Running:
		state = "keeps restarting"
	case c.Failing:
		severity, state = Warning, "has exited with an error"
		why += " If the container is no longer needed, remove it."
	case !c.Running:
		severity, state = Note, "is stopped, and would fail to start"
	}
	if slices.ContainsFunc(taken, func(p docker.Port) bool { return p.From == rpcDiscoveryVar }) {
		why += " All nodes of a cluster must use the same value of " + rpcDiscoveryVar + "."
	}
	f := Finding{Severity: severity, What: fmt.Sprintf("container %s %s: %s", c.Name, state, what), Why: why}
	if options := h.freePortOptions(c, taken, proposed); len(options) > 0 {
		f.Commands = []string{"docker run " + strings.Join(options, " ") + " …"}
	}
	return f
}

// describeConflict names the program that uses a container's port. It returns "" if the port is free, or the container itself uses it.
func (h *Host) describeConflict(c docker.Surveyed, p docker.Port) string {
	var socket *Socket
	for i, s := range h.Sockets {
		if s.Local.Port() != p.At.Port() || !bindsConflict(s.Local.Addr(), p.At.Addr()) {
			continue
		}
		sharesOwnersNetwork := s.Container != "" && s.Container == c.Joined
		if s.Container == c.Name || sharesOwnersNetwork {
			return ""
		}
		if socket == nil || s.Listen && !socket.Listen {
			socket = &h.Sockets[i]
		}
	}
	if err, tried := h.Binds[p.At.String()]; tried && err == nil {
		socket = nil // The test bind succeeded, so the socket does not block the port. It may be IPv6-only.
	}
	ownerUnknown := socket != nil && socket.PID == 0 && socket.Container == ""
	if socket == nil || ownerUnknown {
		if other := h.competingContainer(c, p, ownerUnknown); other != "" {
			return "container " + other + " needs it too"
		}
	}
	// Only root sees the owners of all sockets. If the container works, a socket without a known owner is probably the container's own.
	isProbablyOwn := ownerUnknown && c.Running && !c.Failing
	switch {
	case socket == nil, isProbablyOwn:
		return ""
	case !socket.Listen:
		return fmt.Sprintf("used by a connection from %s, which belongs to %s", socket.Local, h.describeOwner(*socket))
	}
	return fmt.Sprintf("%s listens on %s", h.describeOwner(*socket), socket.Local)
}

// competingContainer returns the name of another running container that needs the same port, or "". Of two such containers, only one is
// reported: the one that fails, or else the one with the later name. portInUse says that a socket with an unknown owner has the port.
func (h *Host) competingContainer(c docker.Surveyed, p docker.Port, portInUse bool) string {
	for _, other := range h.hostPortContainers() {
		bothRun := c.Running && other.Running
		isToBlame := c.Failing && !other.Failing || c.Failing == other.Failing && c.Name > other.Name
		if !bothRun || !isToBlame {
			continue
		}
		for _, q := range other.Ports {
			isNeeded := !q.Default || portInUse || other.Failing // A default port counts only with some evidence.
			if q.At.Port() == p.At.Port() && bindsConflict(q.At.Addr(), p.At.Addr()) && isNeeded {
				return other.Name
			}
		}
	}
	return ""
}

const (
	rpcDiscoveryVar = emqxenv.RPCDiscoveryVariable
	nodeNameVar     = emqxenv.NodeNameVariable
)

// freePortOptions returns docker run options that give a container free ports.
func (h *Host) freePortOptions(c docker.Surveyed, taken []docker.Port, proposed map[int]bool) []string {
	var options []string
	add := func(option string) { options = append(options, option) }
	nodeNumber := 0 // The number in the node's new name, such as 2 in emqx2@host. It is 0 until one is chosen.
	for _, p := range taken {
		listener, isBind := strings.CutSuffix(p.From, "__BIND") // From names what sets the port.
		isNonTCPListener := isBind && strings.HasPrefix(listener, "EMQX_LISTENERS__") && !strings.HasPrefix(listener, "EMQX_LISTENERS__TCP__")
		switch {
		case p.From == rpcDiscoveryVar:
			add("-e " + rpcDiscoveryVar + "=stateless")
		case p.From == nodeNameVar && nodeNumber == 0: // EMQX derives its cluster port and its RPC port from the number.
			nodeNumber = emqxenv.NodeNumber(c.Node) + 1
			for h.isPortUsed(emqxenv.ClusterPort+nodeNumber) || h.isPortUsed(emqxenv.RPCPort+nodeNumber) ||
				proposed[emqxenv.ClusterPort+nodeNumber] {
				nodeNumber++
			}
			proposed[emqxenv.ClusterPort+nodeNumber] = true
			add("-e " + nodeNameVar + "=" + shellword.Quote(withNumber(c.Node, nodeNumber)))
		case p.From == nodeNameVar: // The new name also changes this port.
		case p.From == docker.Published:
			add(fmt.Sprintf("-p %s:%s", shellword.Quote(formatBind(p, h.nextFreePort(p, proposed))), p.Inside))
		case isNonTCPListener && p.Default:
			add("-e " + shellword.Quote(listener+"__ENABLE") + "=false") // The edge terminates TLS and WebSocket instead.
		case strings.HasPrefix(p.From, "EMQX_"):
			value := formatBind(p, h.nextFreePort(p, proposed))
			if isBind && strings.Contains(value, ":") {
				value = `"` + value + `"` // EMQX parses the value as HOCON, in which a colon needs quotes.
			}
			add("-e " + shellword.Quote(p.From) + "=" + shellword.Quote(value))
		}
	}
	return options
}

// formatBind returns "IP:port" with the IP address of p, or the port alone if that address is a wildcard.
func formatBind(p docker.Port, port int) string {
	if p.At.Addr().IsUnspecified() {
		return fmt.Sprint(port)
	}
	return netip.AddrPortFrom(p.At.Addr(), uint16(port)).String()
}

// nextFreePort returns the next unused port, preferably one that the kernel does not use for outgoing connections.
func (h *Host) nextFreePort(p docker.Port, proposed map[int]bool) int {
	ephemeral, _ := portset.ParseRange(h.Sysctls[rangeKey])
	for _, avoid := range []portset.Range{ephemeral, {}} {
		for port := int(p.At.Port()) + 1; port <= 65535; port++ {
			if !proposed[port] && !avoid.Has(port) && !h.isPortUsed(port) {
				proposed[port] = true
				return port
			}
		}
	}
	return int(p.At.Port())
}

func (h *Host) isPortUsed(port int) bool {
	return slices.ContainsFunc(h.Sockets, func(s Socket) bool { return int(s.Local.Port()) == port }) ||
		slices.ContainsFunc(h.hostPortContainers(), func(c docker.Surveyed) bool {
			return slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return int(p.At.Port()) == port })
		})
}
