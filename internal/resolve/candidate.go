package resolve

import (
	"errors"
	"net"
	"net/netip"
	"slices"
)

// family is an address family, and an index into arrays of length numFamilies.
type family int

const (
	ipv4 family = iota
	ipv6
	numFamilies
)

func (f family) network() string { return [numFamilies]string{"ip4", "ip6"}[f] }

// filter returns the addresses of this family.
func (f family) filter(ips []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(ips), func(ip netip.Addr) bool { return ip.Is6() != (f == ipv6) })
}

// question is a DNS question: the A or AAAA records of an absolute name.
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

// answered reports whether the DNS server has responded, either with addresses or that there are none.
func (q *query) answered() bool { return q.ended && q.err == nil }

// candidate is one of the absolute names that the search list of resolv.conf makes of a host name, with its A and AAAA queries.
type candidate struct {
	name    string
	queries [numFamilies]*query
}

func (c candidate) anyQuery(is func(*query) bool) bool { return slices.ContainsFunc(c.queries[:], is) }
func (c candidate) anyEnded() bool                     { return c.anyQuery(func(q *query) bool { return q.ended }) }
func (c candidate) hasAddresses() bool {
	return c.anyQuery(func(q *query) bool { return len(q.addrs) > 0 })
}
func (c candidate) isPending() bool { return c.anyQuery(func(q *query) bool { return !q.ended }) }
func (c candidate) isWorthAwaiting() bool {
	return c.anyQuery(func(q *query) bool { return !q.ended && !q.overdue })
}

// mustWaitFor reports whether c's addresses cannot be used yet, because a candidate that is earlier in the search list may still get
// addresses. A DNS server may never answer queries of one family. So a pending query counts only if c has an answer for the same family.
func (c candidate) mustWaitFor(earlier candidate) bool {
	for f := range numFamilies {
		if !earlier.queries[f].ended && c.queries[f].answered() {
			return true
		}
	}
	return false
}

// meansNoAddress reports whether an error of package net states that the host has no address of the requested family. For a host in
// /etc/hosts, that error is an AddrError.
func meansNoAddress(err error) bool {
	if dnsError, ok := errors.AsType[*net.DNSError](err); ok {
		return dnsError.IsNotFound
	}
	_, otherFamily := errors.AsType[*net.AddrError](err)
	return otherFamily
}
