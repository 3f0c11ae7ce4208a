package gossip

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/hostaddr"
)

// externalTargets are addresses reserved for documentation, which only a default route leads to.
var externalTargets = []string{"192.0.2.1:9", "[2001:db8::1]:9"}

// ownAddress guesses the address to advertise to other gossip members when none is configured: the source address of a route to a member,
// or else of the default route, or else the only address of this host. Addresses outside gossip.allow are ignored.
func (o Options) ownAddress(ctx context.Context, only4 bool) (netip.Addr, error) {
	isAllowed := func(ip netip.Addr) bool { return allowList(o.Allow).memberRefusal(ip) == "" }
	var refused netip.Addr
	for target := range o.routeTargets(ctx, only4) {
		ip, err := sourceAddress(ctx, target, only4)
		if err != nil {
			continue // there is no route
		}
		if isAllowed(ip) {
			return ip, nil
		}
		refused = ip
	}
	all, err := interfaceAddresses()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("gossip.advertise: cannot determine the address at which other members reach this host: %w; set gossip.advertise", err)
	}
	allowed := slices.DeleteFunc(slices.Clone(all), func(a interfaceAddress) bool { return !isAllowed(a.ip) })
	ip, err := singleAddress(allowed, only4)
	if errors.Is(err, errNoAddress) && refused.IsValid() {
		return refused, nil // the caller reports that it is not allowed
	}
	return ip, err
}

// routeTargets yields destinations whose route probably also leads to the other members: those in gossip.join, then externalTargets.
func (o Options) routeTargets(ctx context.Context, only4 bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, join := range o.Join {
			host, port, err := net.SplitHostPort(join)
			if err != nil {
				continue
			}
			ips, err := o.resolve(ctx, host)
			if err != nil || len(ips) == 0 {
				continue
			}
			ip := preferredAddr(ips, only4)
			_, err = netip.ParseAddr(host)
			isHostName := err != nil
			if ip.IsLoopback() && isHostName && host != "localhost" {
				continue // This is the host's own name, which /etc/hosts may map to loopback.
			}
			if !yield(net.JoinHostPort(ip.String(), port)) {
				return
			}
		}
		for _, target := range externalTargets {
			if !yield(target) {
				return
			}
		}
	}
}

// sourceAddress returns the source address of the route to the target. Nothing is sent.
func sourceAddress(ctx context.Context, target string, only4 bool) (netip.Addr, error) {
	network := "udp"
	if only4 {
		network = "udp4"
	}
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, target)
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	addr, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return addr.Addr().Unmap(), err
}

// interfaceAddress is an address of a network interface.
type interfaceAddress struct {
	name string // Such as eth0.
	ip   netip.Addr
}

func (a interfaceAddress) String() string { return fmt.Sprintf("%s (%s)", a.ip, a.name) }

// interfaceAddresses returns the addresses at which others may reach this host, in the order of the system.
func interfaceAddresses() ([]interfaceAddress, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all []interfaceAddress
	for _, i := range interfaces {
		if i.Flags&net.FlagUp == 0 || i.Flags&net.FlagLoopback != 0 {
			continue
		}
		for _, ip := range hostaddr.OfInterface(i) {
			if ip.IsGlobalUnicast() {
				all = append(all, interfaceAddress{i.Name, ip})
			}
		}
	}
	return all, nil
}

// localBridges matches the names of bridges that only lead to containers and virtual machines of this host.
var localBridges = regexp.MustCompile(`^(docker|podman|cni-podman|virbr|lxcbr|lxdbr)[0-9]+$|^br-[0-9a-f]{12}$`)

var errNoAddress = errors.New("gossip.advertise: this host has no address that other hosts can reach: bring up its network, or set gossip.advertise")

// singleAddress returns the address of the only interface that leads to other hosts. If the interface has several, the first one counts,
// as in the kernel. IPv4 is preferred to IPv6.
func singleAddress(all []interfaceAddress, only4 bool) (netip.Addr, error) {
	var ipv4, ipv6, bridges []interfaceAddress
	for _, a := range all {
		group := &ipv6
		switch {
		case localBridges.MatchString(a.name):
			group = &bridges
		case a.ip.Is4():
			group = &ipv4
		}
		if !slices.ContainsFunc(*group, func(b interfaceAddress) bool { return a.name == b.name }) {
			*group = append(*group, a)
		}
	}
	candidates := ipv4
	switch {
	case len(ipv4) > 0:
	case only4 && len(ipv6) > 0:
		return netip.Addr{}, errors.New("gossip.bind: this host has only IPv6 addresses: set gossip.bind to an IPv6 address, such as [::]:7946")
	case len(ipv6) > 0:
		candidates = ipv6
	default:
		candidates = slices.DeleteFunc(bridges, func(a interfaceAddress) bool { return only4 && !a.ip.Is4() })
	}
	switch len(candidates) {
	case 0:
		return netip.Addr{}, errNoAddress
	case 1:
		return candidates[0].ip, nil
	}
	names := make([]string, len(candidates))
	for i, a := range candidates {
		names[i] = a.String()
	}
	return netip.Addr{}, fmt.Errorf("gossip.advertise: this host has several addresses, and its routes do not show which one other members can reach: set gossip.advertise to one of %s", strings.Join(names, ", "))
}
