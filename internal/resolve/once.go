package resolve

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"
)

// minDialTimeout is the minimum timeout for one address, however many addresses share the deadline. Package net has the same minimum.
const minDialTimeout = 2 * time.Second

// Addresses returns at least one address of a host, or an error. If the DNS answers for only IPv4 or IPv6, it waits for the other family
// for two seconds, or until ctx ends.
func Addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	resolver := New(host, Options{})
	defer resolver.Close()
	if addrs, err := resolver.Lookup(ctx); len(addrs) == 0 {
		return nil, err
	}
	return resolver.AwaitLate(ctx), nil
}

// Dialer is like [net.Dialer], but resolves host names with a [Name]. It is not for endpoints, which package proxy/dial connects to.
type Dialer struct {
	Timeout time.Duration // It includes the lookup. 0 means none.
	Query   QueryFunc     // The default is the system's resolver.
}

// DialContext tries the addresses of a host until one accepts. If the DNS answers late for IPv4 or IPv6, that family is tried last.
func (d Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if d.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Timeout)
		defer cancel()
	}
	host, port, _ := net.SplitHostPort(address) // Package net reports an invalid address.
	if resolvesItself := host != "" && (network == "tcp" || network == "udp"); !resolvesItself {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	resolver := New(host, Options{Query: d.Query})
	defer resolver.Close()
	earlyAddrs, err := resolver.Lookup(ctx)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	conn, err := dialEach(ctx, network, earlyAddrs, port)
	if err == nil {
		return conn, nil
	}
	lateAddrs := slices.DeleteFunc(slices.Clone(resolver.AwaitLate(ctx)), func(ip netip.Addr) bool { return slices.Contains(earlyAddrs, ip) })
	if len(lateAddrs) == 0 {
		return nil, err
	}
	return dialEach(ctx, network, lateAddrs, port)
}

// dialEach tries the addresses in order, each with a share of the remaining time. If all fail, it returns the first error.
func dialEach(ctx context.Context, network string, ips []netip.Addr, port string) (net.Conn, error) {
	var firstErr error
	for i, ip := range ips {
		var dialer net.Dialer
		if deadline, ok := ctx.Deadline(); ok {
			dialer.Timeout = max(time.Until(deadline)/time.Duration(len(ips)-i), minDialTimeout)
		}
		conn, err := dialer.DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		if err == nil {
			return conn, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return nil, firstErr
}
