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
	given := make(map[int]bool) // ports in the proposed commands
	for _, c := range s.host.surveyed() {
		var taken []docker.Port
		var details []string
		for _, p := range c.Ports {
			if p.Default && !c.Failing {
				continue // it works, so a file in the container may configure another port
			}
			if user := s.host.conflict(c, p); user != "" {
				taken = append(taken, p)
				details = append(details, fmt.Sprintf("%-5d  %s", p.At.Port(), user))
			}
		}
		if len(taken) > 0 {
			f := s.host.conflictFinding(c, taken, given)
			f.Details = details
			out = append(out, f)
		}
	}
	return out
}

// conflictFinding is the finding that others use ports that a container needs.
func (h *Host) conflictFinding(c docker.Surveyed, taken []docker.Port, given map[int]bool) Finding {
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
	if slices.ContainsFunc(taken, func(p docker.Port) bool { return p.From == rpcDiscovery }) {
		why += " All nodes of a cluster must use the same value of " + rpcDiscovery + "."
	}
	f := Finding{Severity: severity, What: fmt.Sprintf("container %s %s: %s", c.Name, state, what), Why: why}
	if options := h.otherPorts(c, taken, given); len(options) > 0 {
		f.Commands = []string{"docker run " + strings.Join(options, " ") + " …"}
	}
	return f
}

// conflict describes the program that uses a port which a container needs. It returns "" if the port is free, or used by the container
// itself.
func (h *Host) conflict(c docker.Surveyed, p docker.Port) string {
	var holder *Socket
	for i, s := range h.Sockets {
		if s.Local.Port() != p.At.Port() || !collide(s.Local.Addr(), p.At.Addr()) {
			continue
		}
		if s.Container == c.Name || s.Container != "" && s.Container == c.Joined {
			return ""
		}
		if holder == nil || s.Listen && !holder.Listen {
			holder = &h.Sockets[i]
		}
	}
	if err, tried := h.Binds[p.At.String()]; tried && err == nil {
		holder = nil // as with [::] for IPv6 alone
	}
	unknown := holder != nil && holder.PID == 0 && holder.Container == ""
	if holder == nil || unknown {
		if other := h.alsoNeeds(c, p, unknown); other != "" {
			return "container " + other + " needs it too"
		}
	}
	switch {
	case holder == nil, unknown && c.Running && !c.Failing: // probably its own; this user cannot see it
		return ""
	case !holder.Listen:
		return fmt.Sprintf("used by a connection from %s, which belongs to %s", holder.Local, h.holder(*holder))
	}
	return fmt.Sprintf("%s listens on %s", h.holder(*holder), holder.Local)
}

// alsoNeeds returns another container that needs the same port. If two containers conflict with each other, only the second one gets a
// result. A default port only counts if it is in use.
func (h *Host) alsoNeeds(c docker.Surveyed, p docker.Port, listening bool) string {
	for _, other := range h.surveyed() {
		if !other.Running || !c.Running || other.Failing && !c.Failing || other.Failing == c.Failing && other.Name >= c.Name {
			continue
		}
		for _, q := range other.Ports {
			if q.At.Port() == p.At.Port() && collide(q.At.Addr(), p.At.Addr()) && (listening || !q.Default || other.Failing) {
				return other.Name
			}
		}
	}
	return ""
}

const (
	rpcDiscovery = emqxenv.RPCDiscoveryVariable
	nodeName     = emqxenv.NodeNameVariable
)

// otherPorts returns options of docker run that give a container free ports.
func (h *Host) otherPorts(c docker.Surveyed, taken []docker.Port, given map[int]bool) []string {
	var options []string
	add := func(option string) { options = append(options, option) }
	number := 0 // of the EMQX node
	for _, p := range taken {
		listener, isBind := strings.CutSuffix(p.From, "__BIND")
		switch {
		case p.From == rpcDiscovery:
			add("-e " + rpcDiscovery + "=stateless")
		case p.From == nodeName && number == 0: // determines both ports
			number = emqxenv.NodeNumber(c.Node) + 1
			for h.used(emqxenv.ClusterPort+number) || h.used(emqxenv.RPCPort+number) || given[emqxenv.ClusterPort+number] {
				number++
			}
			given[emqxenv.ClusterPort+number] = true
			add("-e " + nodeName + "=" + shellword.Quote(withNumber(c.Node, number)))
		case p.From == nodeName:
		case p.From == docker.Published:
			add(fmt.Sprintf("-p %s:%s", shellword.Quote(address(p, h.free(p, given))), p.Inside))
		case isBind && p.Default && !strings.HasPrefix(listener, "EMQX_LISTENERS__TCP__") && strings.HasPrefix(listener, "EMQX_LISTENERS__"):
			add("-e " + shellword.Quote(listener+"__ENABLE") + "=false") // not needed, since the edge terminates TLS and WebSocket
		case strings.HasPrefix(p.From, "EMQX_"):
			value := address(p, h.free(p, given))
			if isBind && strings.Contains(value, ":") {
				value = `"` + value + `"` // HOCON
			}
			add("-e " + shellword.Quote(p.From) + "=" + shellword.Quote(value))
		}
	}
	return options
}

// address returns the port, with the address if there is one.
func address(p docker.Port, port int) string {
	if p.At.Addr().IsUnspecified() {
		return fmt.Sprint(port)
	}
	return netip.AddrPortFrom(p.At.Addr(), uint16(port)).String()
}

// free returns the next unused port, preferably one that the kernel does not use for outgoing connections.
func (h *Host) free(p docker.Port, given map[int]bool) int {
	local, _ := portset.ParseRange(h.Sysctls[rangeKey])
	for _, avoid := range []portset.Range{local, {}} {
		for port := int(p.At.Port()) + 1; port <= 65535; port++ {
			if !given[port] && !avoid.Has(port) && !h.used(port) {
				given[port] = true
				return port
			}
		}
	}
	return int(p.At.Port())
}

func (h *Host) used(port int) bool {
	return slices.ContainsFunc(h.Sockets, func(s Socket) bool { return int(s.Local.Port()) == port }) ||
		slices.ContainsFunc(h.surveyed(), func(c docker.Surveyed) bool {
			return slices.ContainsFunc(c.Ports, func(p docker.Port) bool { return int(p.At.Port()) == port })
		})
}
