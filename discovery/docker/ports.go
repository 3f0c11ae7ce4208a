package docker

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Port is a port of the host that a container needs.
type Port struct {
	At      netip.AddrPort // An unspecified IP means all addresses.
	From    string         // The label, variable or option that configures it.
	Default bool           // Nothing configures it, except perhaps a file in the container.
	Inside  string         // For a published port, the port inside the container.
}

// Published is [Port].From for ports that Docker publishes.
const Published = "--publish"

// ports returns the ports of the host that the container needs while it runs.
func (k *knownContainer) ports() []Port {
	if !k.onHost() {
		return k.details.toPublish()
	}
	var out []Port
	if k.details.isEMQX() {
		out = k.details.emqxPorts()
	}
	specs, _, err := parseLabels(k.details.Config.Labels)
	if err != nil {
		return out // it is reported as a wrong label
	}
	for _, s := range specs {
		known := slices.ContainsFunc(out, func(p Port) bool { return int(p.At.Port()) == s.port })
		if s.port != 0 && !known {
			out = append(out, portAt(netip.Addr{}, s.port, s.label("port")))
		}
	}
	return out
}

// portAt returns a port at one address, or at all addresses if ip is not valid.
func portAt(ip netip.Addr, port int, from string) Port {
	if !ip.IsValid() {
		ip = netip.IPv4Unspecified()
	}
	return Port{At: netip.AddrPortFrom(ip.Unmap(), uint16(port)), From: from}
}

// toPublish returns the host ports that --publish names. It skips a --publish without a host port, for which Docker picks a free one.
func (d details) toPublish() []Port {
	var out []Port
	for _, name := range slices.Sorted(maps.Keys(d.HostConfig.PortBindings)) {
		inside, isTCP := strings.CutSuffix(name, "/tcp")
		if !isTCP {
			continue
		}
		for _, m := range d.HostConfig.PortBindings[name] {
			if port, err := parsePort(m.HostPort); err == nil {
				ip, _ := netip.ParseAddr(m.HostIP) // "" is every address
				p := portAt(ip, port, Published)
				p.Inside = inside
				out = append(out, p)
			}
		}
	}
	return out
}
