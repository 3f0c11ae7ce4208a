package doctor

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"
)

// addresses checks that each address can be listened on, and that this host has the source addresses for connections.
func addresses(s subject) []Finding {
	var out []Finding
	for _, b := range s.needs.binds {
		if f, found := bindFinding(b, s.host); found {
			out = append(out, f)
		}
		if b.freebind && b.host.IsValid() && !b.host.IsUnspecified() && !s.host.hasAddress(b.host) {
			out = append(out, Finding{
				Severity: Note, What: fmt.Sprintf("%s: this host does not currently have the address %s", b.key, b.host),
				Why: "This is normal on a standby host. With freebind, mqedge listens anyway, and serves clients as soon as the host has the address.",
			})
		}
		ipv6Off, _ := s.host.sysctlInt("net.ipv6.conf.all.disable_ipv6")
		if ipv6Off == 1 && b.host == netip.IPv6Unspecified() && b.address[0] == '[' {
			out = append(out, Finding{
				Severity: Warning, What: fmt.Sprintf("%s: %s accepts only IPv4 clients, because IPv6 is disabled", b.key, b.address),
				Why:     fmt.Sprintf("Enable IPv6, or bind to 0.0.0.0:%d if you need only IPv4.", b.port),
				Sysctls: []Setting{{"net.ipv6.conf.all.disable_ipv6", "0"}},
			})
		}
	}
	for _, u := range s.needs.upstreams {
		for i, text := range u.config.SourceAddresses {
			a, err := netip.ParseAddr(text)
			if err == nil && !s.host.hasAddress(a) {
				out = append(out, Finding{
					Severity: Error, What: fmt.Sprintf("upstreams.%s.source_addresses[%d]: this host has no address %s", u.name, i, a),
					Why: "mqedge will not start. Add the address to the host, or remove it from source_addresses.", Commands: []string{fmt.Sprintf("ip address add %s/%d dev eth0", a, a.BitLen())},
				})
			}
		}
	}
	return out
}

// bindFinding returns a finding if the test bind of an address has failed, or may have succeeded only because doctor runs as root.
func bindFinding(b bind, h *Host) (Finding, bool) {
	err := h.Binds[b.address]
	f := Finding{Severity: Error, What: fmt.Sprintf("%s: cannot listen on %s", b.key, b.address)}
	switch {
	case err == nil:
		return privilegedPortNote(b, h)
	case errors.Is(err, syscall.EADDRINUSE):
		return portInUseFinding(b, h), true
	case errors.Is(err, syscall.EACCES):
		f.What += ", which is a privileged port"
		f.Why = "Ports below net.ipv4.ip_unprivileged_port_start require root or CAP_NET_BIND_SERVICE. Give mqedge that capability, " +
			"or lower the setting. With Docker's --network host, lower it on the host, because --cap-add works only with --user 0."
		f.Commands = append(h.Runner.dropIn("ports", "AmbientCapabilities=CAP_NET_BIND_SERVICE"), fmt.Sprintf("sysctl -w net.ipv4.ip_unprivileged_port_start=%d", b.port))
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		f.What += ", which is not an address of this host"
		f.Why = "Use one of the host's addresses, or add this address to the host."
		if b.listener != "" {
			f.Why += fmt.Sprintf(" If the host gets the address later, as with keepalived, set listeners.%s.freebind: true.", b.listener)
		}
		f.Commands = []string{"ip address"}
	case errors.Is(err, syscall.EAFNOSUPPORT):
		f.What += ", because this host has no IPv6"
		f.Why = fmt.Sprintf("Bind to 0.0.0.0:%d, or boot the kernel without ipv6.disable.", b.port)
	default:
		f.Why = fmt.Sprintf("The kernel reports: %v.", err)
	}
	return f, true
}

// privilegedPortNote tells root about ports that mqedge cannot use when it does not run as root.
func privilegedPortNote(b bind, h *Host) (Finding, bool) {
	firstUnprivileged, ok := h.sysctlInt("net.ipv4.ip_unprivileged_port_start")
	if !ok || b.port == 0 || b.port >= firstUnprivileged || !h.Root {
		return Finding{}, false
	}
	return Finding{
		Severity: Note, What: fmt.Sprintf("%s: port %d requires root or CAP_NET_BIND_SERVICE", b.key, b.port),
		Why: "This check ran as root, but mqedge may run as another user.", Commands: h.Runner.dropIn("ports", "AmbientCapabilities=CAP_NET_BIND_SERVICE"),
	}, true
}

// portInUseFinding names the process that uses a port. A running mqedge is only a note, unless it is a service with another
// configuration file.
func portInUseFinding(b bind, h *Host) Finding {
	f := Finding{
		Severity: Error, What: fmt.Sprintf("%s: port %d is taken", b.key, b.port),
		Commands: []string{fmt.Sprintf("ss -tanp 'sport = :%d'", b.port)},
	}
	socket, found := Socket{}, false
	for _, s := range h.Sockets {
		if b.conflictsWith(s) && (!found || s.Listen && !socket.Listen) {
			socket, found = s, true
		}
	}
	p, known := h.process(socket.PID)
	otherService := h.Runner.Others[p.PID] // An mqedge service with another configuration file, or "".
	switch {
	case !found:
		f.Why = "Another process is using the port. Find and stop that process, or choose another port."
	case known && h.Runner.Unit != nil && otherService != "":
		f.Why = fmt.Sprintf("%s is in use by the service %s, which runs another file. Choose another port.", socket.Local, otherService)
	case known && p.Name == mqedgeName:
		return Finding{Severity: Note, What: fmt.Sprintf("%s: mqedge is already running (pid %d) and uses port %d", b.key, p.PID, b.port)}
	case !socket.Listen:
		f.Why = fmt.Sprintf("The port is used by a connection from %s, which belongs to %s. "+
			"It becomes free when that connection ends. Add the port to %s to keep outgoing connections from using it.",
			socket.Local, h.describeOwner(socket), reservedKey)
	default:
		f.Why = fmt.Sprintf("%s is in use by %s. Stop that process, or choose another port.", socket.Local, h.describeOwner(socket))
	}
	return f
}
