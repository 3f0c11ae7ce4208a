package docker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// hostAddress is how others reach this host.
type hostAddress struct {
	override netip.Addr // announced for ports of the host, if valid
	own      netip.Addr // may not be known
}

// family returns an address of the family that others use.
func (w hostAddress) family() netip.Addr {
	if w.override.IsValid() {
		return w.override.Unmap()
	}
	return w.own.Unmap()
}

// port returns the address of a port of the host, for others.
func (w hostAddress) port(n int) string {
	if w.override.IsValid() {
		return join(w.override, n)
	}
	return ":" + strconv.Itoa(n)
}

func join(ip netip.Addr, port int) string {
	return netip.AddrPortFrom(ip.Unmap(), uint16(port)).String()
}

// location is where others reach a server.
type location struct {
	addr string
	note string
}

const (
	noteLoopback = "the address is a loopback address, so edges on other hosts ignore it"
	noteInside   = "port %d is not published, so the container is reachable only from hosts that can reach its network %s"
)

// reach returns where others reach a server of the container.
func (k *inspected) reach(s server, network string, own hostAddress) (location, error) {
	d := k.details
	if _, joins := d.joins(); joins {
		if k.target == nil {
			return location{}, errors.New("it uses the network of another container, which was not found")
		}
		d.HostConfig, d.NetworkSettings = k.target.HostConfig, k.target.NetworkSettings
	}
	switch {
	case d.HostConfig.NetworkMode == "host":
		return reachOnHost(s, own), nil
	case d.HostConfig.NetworkMode == "none":
		return location{}, errors.New("it has no network")
	case s.ip.IsValid() && s.ip.IsLoopback():
		return location{}, fmt.Errorf("%s makes it listen on %s, which is reachable only inside the container: change the value to 0.0.0.0:%d", s.from, s.ip, s.port)
	case network == "":
		if found, published, err := d.published(s.port, own); published || err != nil {
			return found, err
		}
	}
	return d.inside(s.port, network, own)
}

// reachOnHost is reach for a container with the host's network.
func reachOnHost(s server, own hostAddress) location {
	if !s.ip.IsValid() || s.ip.IsUnspecified() {
		return location{addr: own.port(s.port)}
	}
	p := location{addr: join(s.ip, s.port)}
	if s.ip.IsLoopback() {
		p.note = noteLoopback
	}
	return p
}

// published returns the port of the host that leads to a port of the container, preferably one on all addresses of the host.
func (d details) published(port int, own hostAddress) (found location, published bool, err error) {
	type candidate struct {
		location
		rank, port int
	}
	var all []candidate
	family := own.family()
	var other bool // it is published for the other family only
	for _, m := range d.NetworkSettings.Ports[fmt.Sprintf("%d/tcp", port)] {
		n, err := parsePort(m.HostPort)
		if err != nil {
			continue // not assigned yet
		}
		if m.HostIP == "" {
			all = append(all, candidate{location{addr: own.port(n)}, 0, n})
			continue
		}
		ip, err := netip.ParseAddr(m.HostIP)
		switch {
		case err != nil:
		case ip.IsUnspecified() && family.IsValid() && family.Is4() != ip.Is4():
			other = true
		case ip.IsUnspecified():
			all = append(all, candidate{location{addr: own.port(n)}, 0, n})
		case ip.IsLoopback():
			all = append(all, candidate{location{join(ip, n), noteLoopback}, 2, n})
		default:
			all = append(all, candidate{location{addr: join(ip.WithZone(""), n)}, 1, n})
		}
	}
	if len(all) == 0 {
		if other {
			return location{}, false, fmt.Errorf("port %d is not published for the IP version of this host's address %s: publish it for both IPv4 and IPv6, or set gossip.docker.host", port, family)
		}
		return location{}, false, nil
	}
	best := slices.MinFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.port, b.port), strings.Compare(a.addr, b.addr)) // any, but always the same
	})
	return best.location, true, nil
}

// inside returns the container's own address on one of its networks.
func (d details) inside(port int, network string, own hostAddress) (location, error) {
	networks := slices.Sorted(maps.Keys(d.NetworkSettings.Networks))
	if network != "" {
		if !slices.Contains(networks, network) {
			return location{}, fmt.Errorf("it is not attached to the network %s (its networks: %s)", clean(network), cmp.Or(clean(strings.Join(networks, ", ")), "none"))
		}
		networks = []string{network}
	}
	for _, name := range networks {
		ip := d.NetworkSettings.Networks[name].address(own.family())
		if !ip.IsValid() {
			continue
		}
		p := location{addr: net.JoinHostPort(ip.String(), strconv.Itoa(port))}
		if network == "" {
			p.note = fmt.Sprintf(noteInside, port, clean(name))
		}
		return p, nil
	}
	return location{}, fmt.Errorf("it has no IP address: publish port %d, or run it with --network host", port)
}

// address returns an address of the family, or else any.
func (a attachment) address(family netip.Addr) netip.Addr {
	four, _ := netip.ParseAddr(a.IPAddress)
	six, _ := netip.ParseAddr(a.GlobalIPv6Address)
	if family.IsValid() && family.Is6() && six.IsValid() || !four.IsValid() {
		return six
	}
	return four
}
