package doctor

import (
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/internal/portset"
)

// server is a port on which a program on this host listens, or will listen.
type server struct {
	port    int
	who     string // the key, or the process
	running bool   // found on the host
}

// servers returns the ports on this host of the configuration, of containers with labels, and of EMQX.
func servers(s subject) []server {
	var out []server
	for _, b := range s.needs.binds {
		out = append(out, server{b.port, b.key, false})
	}
	for _, e := range s.needs.local(s.host) {
		out = append(out, server{e.port, e.key, false})
	}
	for _, u := range s.needs.upstreams {
		active := u.config.Health.Active
		if active.Type != "none" && active.Port != 0 && slices.ContainsFunc(u.endpoints, func(e endpoint) bool { return e.isLocal(s.host) }) {
			out = append(out, server{active.Port, "upstreams." + u.name + ".health.active.port", false})
		}
	}
	out = append(out, s.host.containerServers()...)
	for _, socket := range s.host.Sockets {
		p, known := s.host.process(socket.PID)
		if socket.Listen && known && p.isEMQX() {
			out = append(out, server{int(socket.Local.Port()), p.String(), true})
		}
	}
	return out
}

func portFindings(s subject) []Finding {
	return slices.Concat(portConflicts(s), announcedPorts(s), heldPorts(s), localPorts(s))
}

// heldPorts finds ports of endpoints on this host that a connection uses while no program listens: a server could not start.
func heldPorts(s subject) []Finding {
	var out []Finding
	named := make(map[int]bool)
	for _, e := range s.needs.local(s.host) {
		at := func(listen bool) int {
			return slices.IndexFunc(s.host.Sockets, func(x Socket) bool { return int(x.Local.Port()) == e.port && x.Listen == listen })
		}
		i := at(false)
		if i < 0 || at(true) >= 0 || named[e.port] {
			continue
		}
		named[e.port] = true
		holder := s.host.Sockets[i]
		out = append(out, Finding{
			Severity: Error, What: fmt.Sprintf("%s: nothing listens on port %d, and a connection is using it", e.key, e.port),
			Why: fmt.Sprintf("The connection is from %s and belongs to %s. No server can listen on the port until it ends. Add the port to %s to keep outgoing connections from using it.",
				holder.Local, s.host.holder(holder), reservedKey),
			Commands: []string{fmt.Sprintf("ss -tanp 'sport = :%d'", e.port)},
		})
	}
	return out
}

// localPorts finds ports of servers that the kernel may use for outgoing connections.
func localPorts(s subject) []Finding {
	now, better, ok := rangeOf(s)
	if !ok {
		return nil
	}
	reserved := portset.Parse(s.host.Sysctls[reservedKey])
	var found []int
	var details []string
	for _, v := range servers(s) {
		if v.port == 0 || reserved.Has(v.port) || !now.Has(v.port) && !better.Has(v.port) {
			continue
		}
		if v.running && slices.Contains(found, v.port) {
			continue // already found by its key
		}
		found = append(found, v.port)
		details = append(details, fmt.Sprintf("%-5d  %s", v.port, v.who))
	}
	if len(found) == 0 {
		return nil
	}
	const which = "The kernel assigns the ports in net.ipv4.ip_local_port_range (%s) to outgoing connections. A server cannot start or restart while such a connection uses its port."
	f := Finding{
		Severity: Warning,
		What:     "outgoing connections may take ports that servers of this host listen on",
		Why:      fmt.Sprintf(which, now),
		Details:  details,
		Sysctls:  []Setting{{reservedKey, reserved.With(found...).String()}},
	}
	if !slices.ContainsFunc(found, now.Has) {
		f.What = "with the wider range of source ports, " + f.What
		f.Why = fmt.Sprintf(which, better)
		f.Severity = Note
	}
	return []Finding{f}
}
