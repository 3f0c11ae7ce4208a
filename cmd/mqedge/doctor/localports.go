package doctor

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/internal/portset"
)

// serverPort is a port on which a program on this host listens, or will listen.
type serverPort struct {
	port     int
	owner    string // The configuration key, container or process.
	observed bool   // The port is known from a container or a socket, not from the configuration.
}

// serverPorts returns the local ports that the configuration names, that containers need, or that EMQX listens on.
func serverPorts(s subject) []serverPort {
	var out []serverPort
	for _, b := range s.needs.binds {
		out = append(out, serverPort{port: b.port, owner: b.key})
	}
	for _, e := range s.needs.localEndpoints(s.host) {
		out = append(out, serverPort{port: e.port, owner: e.key})
	}
	for _, u := range s.needs.upstreams {
		active := u.config.Health.Active
		if active.Type != "none" && active.Port != 0 && slices.ContainsFunc(u.endpoints, func(e endpoint) bool { return e.isLocal(s.host) }) {
			out = append(out, serverPort{port: active.Port, owner: "upstreams." + u.name + ".health.active.port"})
		}
	}
	out = append(out, s.host.containerPorts()...)
	for _, socket := range s.host.Sockets {
		p, known := s.host.process(socket.PID)
		if socket.Listen && known && p.isEMQX() {
			out = append(out, serverPort{port: int(socket.Local.Port()), owner: p.String(), observed: true})
		}
	}
	return out
}

func portFindings(s subject) []Finding {
	return slices.Concat(portConflicts(s), announcedPorts(s), portsHeldByConnections(s), portsInEphemeralRange(s))
}

// portsHeldByConnections finds local endpoints that could not start, because nothing listens on their port and a connection uses it.
func portsHeldByConnections(s subject) []Finding {
	var out []Finding
	reported := make(map[int]bool)
	for _, e := range s.needs.localEndpoints(s.host) {
		socketIndex := func(listen bool) int {
			return slices.IndexFunc(s.host.Sockets, func(x Socket) bool { return int(x.Local.Port()) == e.port && x.Listen == listen })
		}
		i := socketIndex(false)
		if i < 0 || socketIndex(true) >= 0 || reported[e.port] {
			continue
		}
		reported[e.port] = true
		socket := s.host.Sockets[i]
		out = append(out, Finding{
			Severity: Error, What: fmt.Sprintf("%s: nothing listens on port %d, and a connection is using it", e.key, e.port),
			Why: fmt.Sprintf("The connection is from %s and belongs to %s. No server can listen on the port until it ends. Add the port to %s to keep outgoing connections from using it.",
				socket.Local, s.host.describeOwner(socket), reservedKey),
			Commands: []string{fmt.Sprintf("ss -tanp 'sport = :%d'", e.port)},
		})
	}
	return out
}

// portsInEphemeralRange finds ports of servers that the kernel may use for outgoing connections.
func portsInEphemeralRange(s subject) []Finding {
	current, recommended, ok := sourcePortRanges(s)
	if !ok {
		return nil
	}
	reserved := portset.Parse(s.host.Sysctls[reservedKey])
	var found []int
	var details []string
	for _, v := range serverPorts(s) {
		if v.port == 0 || reserved.Has(v.port) || !current.Has(v.port) && !recommended.Has(v.port) {
			continue
		}
		if v.observed && slices.Contains(found, v.port) {
			continue // The port is already listed.
		}
		found = append(found, v.port)
		details = append(details, fmt.Sprintf("%-5d  %s", v.port, v.owner))
	}
	if len(found) == 0 {
		return nil
	}
	const which = "The kernel assigns the ports in net.ipv4.ip_local_port_range (%s) to outgoing connections. A server cannot start or restart while such a connection uses its port."
	f := Finding{
		Severity: Warning,
		What:     "outgoing connections may take ports that servers of this host listen on",
		Why:      fmt.Sprintf(which, current),
		Details:  details,
		Sysctls:  []Setting{{reservedKey, reserved.With(found...).String()}},
	}
	if !slices.ContainsFunc(found, current.Has) {
		f.What = "with the wider range of source ports, " + f.What
		f.Why = fmt.Sprintf(which, recommended)
		f.Severity = Note
	}
	return []Finding{f}
}
