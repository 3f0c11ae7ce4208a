package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"

	"golang.org/x/net/dns/dnsmessage"
)

// searchSystem returns the addresses of an IP literal or of a name in /etc/hosts. For other hosts it returns the absolute names to query,
// in the order of resolv.conf's search list. [Name] tries these names itself. If it left that to package net, its IPv4 and IPv6 lookups
// could stop at different names, and so mix the addresses of two hosts.
//
// Package net does not export the list. So this function does a dry run of a lookup, which records the queries instead of sending them.
func searchSystem(host string) (static []netip.Addr, names []string) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	var r recorder
	dryRun := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return &r, nil }}
	static, err := dryRun.LookupNetIP(context.Background(), "ip", host)
	switch {
	case err != nil:
		return nil, r.names
	case len(r.names) > 0: // nsswitch.conf puts /etc/hosts after the DNS, so try the plain name last.
		return nil, append(r.names, host)
	}
	return unmapped(static), nil
}

// recorder stands in for the connections to DNS servers. It records the name of each query, and fails to send it.
type recorder struct {
	net.TCPConn // It is not connected, so its methods return errors.

	mu    sync.Mutex
	names []string
}

func (r *recorder) Write(b []byte) (int, error) {
	const lengthPrefix = 2 // RFC 1035 section 4.2.2
	var m dnsmessage.Message
	if err := m.Unpack(b[lengthPrefix:]); err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range m.Questions {
		if name := q.Name.String(); !slices.Contains(r.names, name) {
			r.names = append(r.names, name)
		}
	}
	return 0, errors.ErrUnsupported
}

func unmapped(ips []netip.Addr) (all []netip.Addr) {
	for _, ip := range ips {
		all = append(all, ip.Unmap())
	}
	return all
}
