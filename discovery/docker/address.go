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

// hostAddress is how edges reach this host.
type hostAddress struct {
	override netip.Addr // Options.Host. If valid, it is announced for the host's ports.
	ownIP    netip.Addr // From Options.Own. Only its IP version matters. Invalid while unknown.
}

// family returns an address with the IP version that edges use, if known.
func (h hostAddress) family() netip.Addr {
	if h.override.IsValid() {
		return h.override.Unmap()
	}
	return h.ownIP.Unmap()
}

// withPort returns the address to announce for a host port. Without an override it is ":PORT", and gossip fills in this host's IP.
func (h hostAddress) withPort(n int) string {
	if h.override.IsValid() {
		return joinAddrPort(h.override, n)
	}
	return ":" + strconv.Itoa(n)
}

func joinAddrPort(ip netip.Addr, port int) string {
	return netip.AddrPortFrom(ip.Unmap(), uint16(port)).String()
}

// location is where edges reach a server.
type location struct {
	addr string
	note string // A hint for operators, or "".
}

const (
	noteLoopback    = "the address is a loopback address, so edges on other hosts ignore it"
	noteUnpublished = "port %d is not published, so the container is reachable only from hosts that can reach its network %s"
)

// locate returns where edges reach a server in the container. network is the value of the label mqedge.network. If it is "", a published
// port is preferred to the container's own IP address.
func (k *knownContainer) locate(s server, network string, host hostAddress) (location, error) {
	d := k.details
	if _, sharesNetwork := d.networkOwnerID(); sharesNetwork {
		if k.networkOwner == nil {
			return location{}, errors.New("it uses the network of another container, which was not found")
		}
		d.HostConfig, d.NetworkSettings = k.networkOwner.HostConfig, k.networkOwner.NetworkSettings
	}
	switch {
	case d.HostConfig.NetworkMode == "host":
		return locateOnHost(s, host), nil
	case d.HostConfig.NetworkMode == "none":
		return location{}, errors.New("it has no network")
	case s.ip.IsValid() && s.ip.IsLoopback():
		return location{}, fmt.Errorf("%s makes it listen on %s, which is reachable only inside the container: change the value to 0.0.0.0:%d",
			s.bindVariable, s.ip, s.port)
	case network == "":
		if found, published, err := d.locatePublished(s.port, host); published || err != nil {
			return found, err
		}
	}
	return d.locateOnNetwork(s.port, network, host)
}

// locateOnHost is locate for a container with the host's network.
func locateOnHost(s server, host hostAddress) location {
	if !s.ip.IsValid() || s.ip.IsUnspecified() {
		return location{addr: host.withPort(s.port)}
	}
	p := location{addr: joinAddrPort(s.ip, s.port)}
	if s.ip.IsLoopback() {
		p.note = noteLoopback
	}
	return p
}

// locatePublished returns the host address at which Docker publishes a port of the container.
func (d details) locatePublished(port int, host hostAddress) (found location, published bool, err error) {
	const rankWildcard, rankSpecific, rankLoopback = 0, 1, 2 // The lowest rank wins.
	type candidate struct {
		location
		rank, port int
	}
	var all []candidate
	family := host.family()
	var publishedForOtherFamily bool
	for _, binding := range d.NetworkSettings.Ports[fmt.Sprintf("%d/tcp", port)] {
		number, err := parsePort(binding.HostPort)
		if err != nil {
			continue // Docker has not assigned the port yet.
		}
		if binding.HostIP == "" {
			all = append(all, candidate{addr: host.withPort(number), rank: rankWildcard, port: number})
			continue
		}
		ip, err := netip.ParseAddr(binding.HostIP)
		switch {
		case err != nil:
		case ip.IsUnspecified() && family.IsValid() && family.Is4() != ip.Is4():
			publishedForOtherFamily = true
		case ip.IsUnspecified():
			all = append(all, candidate{addr: host.withPort(number), rank: rankWildcard, port: number})
		case ip.IsLoopback():
			all = append(all, candidate{addr: joinAddrPort(ip, number), note: noteLoopback, rank: rankLoopback, port: number})
		default:
			all = append(all, candidate{addr: joinAddrPort(ip.WithZone(""), number), rank: rankSpecific, port: number})
		}
	}
	if len(all) == 0 {
		if publishedForOtherFamily {
			return location{}, false, fmt.Errorf("port %d is not published for the IP version of this host's address %s: publish it for both IPv4 and IPv6, or set gossip.docker.host", port, family)
		}
		return location{}, false, nil
	}
	best := slices.MinFunc(all, func(a, b candidate) int {
		// Port and address only make the choice deterministic.
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.port, b.port), strings.Compare(a.addr, b.addr))
	})
	return best.location, true, nil
}

// locateOnNetwork returns the container's own address on the named Docker network, or on any of its networks if network is "".
func (d details) locateOnNetwork(port int, network string, host hostAddress) (location, error) {
	networks := slices.Sorted(maps.Keys(d.NetworkSettings.Networks))
	if network != "" {
		if !slices.Contains(networks, network) {
			return location{}, fmt.Errorf("it is not attached to the network %s (its networks: %s)",
				sanitize(network), cmp.Or(sanitize(strings.Join(networks, ", ")), "none"))
		}
		networks = []string{network}
	}
	for _, name := range networks {
		ip := d.NetworkSettings.Networks[name].address(host.family())
		if !ip.IsValid() {
			continue
		}
		p := location{addr: net.JoinHostPort(ip.String(), strconv.Itoa(port))}
		if network == "" {
			p.note = fmt.Sprintf(noteUnpublished, port, sanitize(name))
		}
		return p, nil
	}
	return location{}, fmt.Errorf("it has no IP address: publish port %d, or run it with --network host", port)
}

// address returns the container's IP address, preferably with the same IP version as family.
func (a attachment) address(family netip.Addr) netip.Addr {
	four, _ := netip.ParseAddr(a.IPAddress)
	six, _ := netip.ParseAddr(a.GlobalIPv6Address)
	if family.IsValid() && family.Is6() && six.IsValid() || !four.IsValid() {
		return six
	}
	return four
}
