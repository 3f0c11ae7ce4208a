package resolve

import (
	"errors"
	"net"
	"net/netip"
	"slices"
)

// family is an address family. It is the index of the arrays that have an element for each.
type family int

const (
	ipv4 family = iota
	ipv6
	families
)

func (f family) network() string { return [families]string{"ip4", "ip6"}[f] }

// filter returns the addresses of this family.
func (f family) filter(ips []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return ip.Is6() != (f == ipv6) })
}

type question struct {
	name   string
	family family
}

// query is the state of one question. The lock of its [Name] guards it.
type query struct {
	ended   bool
	overdue bool // A lookup has given up waiting for it.
	addrs   []netip.Addr
	err     error // It is nil if the server states that there are no addresses.
}

func (q *query) answered() bool { return q.ended && q.err == nil }

// candidate is one of the absolute names that a host name can stand for, with its queries.
type candidate struct {
	name    string
	queries [families]*query
}

func (c candidate) anyQuery(is func(*query) bool) bool { return slices.ContainsFunc(c.queries[:], is) }
func (c candidate) hasResult() bool                    { return c.anyQuery(func(q *query) bool { return q.ended }) }
func (c candidate) hasAddresses() bool {
	return c.anyQuery(func(q *query) bool { return len(q.addrs) > 0 })
}
func (c candidate) isPending() bool { return c.anyQuery(func(q *query) bool { return !q.ended }) }
func (c candidate) isAwaited() bool {
	return c.anyQuery(func(q *query) bool { return !q.ended && !q.overdue })
}

// mustWaitFor reports whether an earlier candidate may still turn out to be the host. An open query only counts if the server has answered
// for the same family here. Otherwise it seems to ignore that family.
func (c candidate) mustWaitFor(earlier candidate) bool {
	for f := range families {
		if !earlier.queries[f].ended && c.queries[f].answered() {
			return true
		}
	}
	return false
}

// meansNoAddress reports whether an error of package net states that there is no address of a family. An AddrError does so for /etc/hosts.
func meansNoAddress(err error) bool {
	if dnsError, ok := errors.AsType[*net.DNSError](err); ok {
		return dnsError.IsNotFound
	}
	_, otherFamily := errors.AsType[*net.AddrError](err)
	return otherFamily
}
