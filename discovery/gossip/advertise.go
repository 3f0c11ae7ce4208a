package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"syscall"
)

// parseBind requires an IP address: a name could stand for several.
func parseBind(bind string) (netip.AddrPort, error) {
	addr, err := netip.ParseAddrPort(bind)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("gossip.bind %q: expected IP:port, such as 0.0.0.0:7946", bind)
	}
	if addr.Addr().IsMulticast() || addr.Addr().Zone() != "" {
		return netip.AddrPort{}, fmt.Errorf("gossip.bind %q: expected an address of this host, or 0.0.0.0", bind)
	}
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port()), nil
}

// ErrPortInUse is part of the error of [Node.Listen] if another socket has the address.
var ErrPortInUse = errors.New("the TCP or UDP port is in use")

// bindError adds a remedy to the error for a port that cannot be bound.
func bindError(bind netip.AddrPort, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("gossip.bind %s: %w; find the process with ss -lntup 'sport = :%d' and stop it, or choose another port", bind, ErrPortInUse, bind.Port())
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("gossip.bind %s: this host does not have the address; use one of its addresses, or 0.0.0.0 together with gossip.advertise", bind)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("gossip.bind %s: permission denied; choose a port above 1023", bind)
	}
	return fmt.Errorf("gossip.bind %s: %w", bind, err)
}

// splitAdvertise splits host or host:port. Port 0 stands for the port of gossip.bind.
func splitAdvertise(advertise string) (host string, port uint16, err error) {
	if ip, err := netip.ParseAddr(advertise); err == nil {
		return ip.String(), 0, nil
	}
	host, text, err := net.SplitHostPort(advertise)
	if err != nil {
		host, text = advertise, "0"
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil || host == "" {
		return "", 0, fmt.Errorf("gossip.advertise %q: expected host or host:port", advertise)
	}
	return host, uint16(number), nil
}

// advertised returns the address that others use, once the sockets are bound to bound.
func (o Options) advertised(ctx context.Context, bound netip.AddrPort) (netip.AddrPort, error) {
	ip, port := bound.Addr(), bound.Port()
	switch {
	case o.Advertise != "":
		host, number, err := splitAdvertise(o.Advertise)
		if err != nil {
			return netip.AddrPort{}, err
		}
		ips, err := o.resolve(ctx, host)
		if err != nil || len(ips) == 0 {
			return netip.AddrPort{}, fmt.Errorf("gossip.advertise %q: cannot resolve the name: %v; use the IP address at which other members reach this host", o.Advertise, err)
		}
		ip = preferredAddr(ips, ip.Is4())
		if number != 0 {
			port = number
		}
	case ip.IsUnspecified():
		var err error
		if ip, err = o.ownAddress(ctx, ip.Is4()); err != nil {
			return netip.AddrPort{}, err
		}
	}
	if mistake := o.checkAdvertised(ip); mistake != nil {
		return netip.AddrPort{}, mistake
	}
	return netip.AddrPortFrom(ip, port), nil
}

// preferredAddr returns the first address of the wanted family, or else the first of all.
func preferredAddr(ips []netip.Addr, wantIPv4 bool) netip.Addr {
	for _, ip := range ips {
		if ip.Unmap().Is4() == wantIPv4 {
			return ip.Unmap()
		}
	}
	return ips[0].Unmap()
}
