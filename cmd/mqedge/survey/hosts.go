package survey

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/resolve"
)

const lookUpTimeout = 5 * time.Second

// Host is the host of a node with its IP addresses. It has none if the lookup has failed.
type Host struct {
	Name, Port string
	V4, V6     []netip.Addr
}

// LookUpHosts resolves the host of each address. It ignores failures, which the survey reports, and which are normal with --offline.
func LookUpHosts(ctx context.Context, addresses []string) []Host {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	hosts := make([]Host, len(addresses))
	var lookups sync.WaitGroup
	for i, address := range addresses {
		h := &hosts[i]
		h.Name, h.Port, _ = net.SplitHostPort(address)
		lookups.Go(func() { h.V4, h.V6 = lookUpFamilies(ctx, h.Name) })
	}
	lookups.Wait()
	return hosts
}

func lookUpFamilies(ctx context.Context, host string) (v4, v6 []netip.Addr) {
	ips, _ := resolve.Addresses(ctx, host)
	slices.SortFunc(ips, netip.Addr.Compare)
	for _, ip := range slices.Compact(ips) {
		if ip.Is4() {
			v4 = append(v4, ip)
		} else {
			v6 = append(v6, ip)
		}
	}
	return v4, v6
}

// Addresses returns each IP address with the port.
func (h Host) Addresses() (all []string) {
	for _, ip := range slices.Concat(h.V4, h.V6) {
		all = append(all, net.JoinHostPort(ip.String(), h.Port))
	}
	return all
}

// MayBeSeveral reports whether the name may stand for several hosts. One address of each family is usual for a single one.
func (h Host) MayBeSeveral() bool { return len(h.V4) > 1 || len(h.V6) > 1 }

// HasBothFamilies reports whether it has addresses of IPv4 and of IPv6.
func (h Host) HasBothFamilies() bool { return len(h.V4) > 0 && len(h.V6) > 0 }
