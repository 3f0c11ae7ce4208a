package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/internal/resolve"
)

const lookUpTimeout = 5 * time.Second

// resolvedHost is the host of a node with its IP addresses. It has none if the lookup has failed.
type resolvedHost struct {
	name, port string
	v4, v6     []netip.Addr
}

// lookUpHosts resolves the host of each address. It ignores failures, which the survey reports, and which are normal with --offline.
func lookUpHosts(ctx context.Context, addresses []string) []resolvedHost {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	hosts := make([]resolvedHost, len(addresses))
	var lookups sync.WaitGroup
	for i, address := range addresses {
		h := &hosts[i]
		h.name, h.port, _ = net.SplitHostPort(address)
		lookups.Go(func() { h.v4, h.v6 = lookUpFamilies(ctx, h.name) })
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

// addresses returns each IP address with the port.
func (h resolvedHost) addresses() (all []string) {
	for _, ip := range slices.Concat(h.v4, h.v6) {
		all = append(all, net.JoinHostPort(ip.String(), h.port))
	}
	return all
}

// mayBeSeveral reports whether the name may stand for several hosts. One address of each family is usual for a single one.
func (h resolvedHost) mayBeSeveral() bool { return len(h.v4) > 1 || len(h.v6) > 1 }

func (h resolvedHost) hasBothFamilies() bool { return len(h.v4) > 0 && len(h.v6) > 0 }

// isLocal reports whether all its addresses are known to be this host's.
func (h resolvedHost) isLocal() bool {
	ips := slices.Concat(h.v4, h.v6)
	return len(ips) > 0 && !slices.ContainsFunc(ips, isRemote)
}

// locate notes in the setup where its nodes are, and returns the addresses to ask.
func (r *initReport) locate(s *starter.Setup, hosts []resolvedHost) []string {
	for i, h := range hosts {
		if !h.isLocal() {
			s.RemoteNodes = append(s.RemoteNodes, s.Nodes[i])
		}
		if !h.mayBeSeveral() {
			continue
		}
		r.say("%s has several addresses: %s", h.name, strings.Join(h.addresses(), ", "))
		// With both families, discovery would find each node twice, and a drain would empty only half of it.
		if len(hosts) == 1 && !h.hasBothFamilies() {
			s.DNS = true
			r.advise(fmt.Sprintf("mqedge takes each address of %s for a node, and follows the DNS. If they are one node, give init only one of them.", h.name))
			return h.addresses()
		}
		r.advise(fmt.Sprintf("mqedge takes %s for one node, and does not balance over its addresses.", h.name),
			"If they are several nodes, list one address of each under endpoints.")
	}
	return s.Nodes
}
