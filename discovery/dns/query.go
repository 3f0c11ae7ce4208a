package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
)

var errEmpty = errors.New("the DNS response contains no usable address")

// query returns the endpoints of one answer, ordered by address. With SRV it may return endpoints and an error, if some of the
// targets cannot be resolved. targets keeps what they last resolved to.
func (s *Source) query(ctx context.Context, targets map[string][]string) (endpoints []balancer.Endpoint, err error) {
	if s.o.Type == A {
		ips, err := s.lookup(ctx, s.o.Name)
		if err != nil {
			return nil, err
		}
		for _, ip := range ips {
			endpoints = append(endpoints, endpoint("", ip, s.o.Port, 1, false))
		}
	} else if endpoints, err = s.querySRV(ctx, targets); len(endpoints) == 0 {
		return nil, cmp.Or(err, errEmpty)
	}
	slices.SortFunc(endpoints, order)
	endpoints = slices.CompactFunc(endpoints, func(a, b balancer.Endpoint) bool { return a.Addr == b.Addr })
	if len(endpoints) > maxEndpoints {
		endpoints = endpoints[:maxEndpoints]
		err = fmt.Errorf("the DNS response has more than %d endpoints; the rest are ignored", maxEndpoints)
	}
	return endpoints, err
}

func (s *Source) querySRV(ctx context.Context, targets map[string][]string) (endpoints []balancer.Endpoint, err error) {
	_, records, failure := s.resolver.LookupSRV(ctx, "", "", s.o.Name)
	if len(records) == 0 {
		return nil, reason(failure)
	}
	best := slices.MinFunc(records, func(a, b *net.SRV) int { return cmp.Compare(a.Priority, b.Priority) }).Priority
	current := make(map[string]bool)
	for _, r := range records {
		if r.Port == 0 || r.Target == "." { // RFC 2782: the service is explicitly not available
			continue
		}
		current[r.Target] = true
		ips, failure := s.lookup(ctx, r.Target)
		if failure == nil {
			targets[r.Target] = ips
		} else {
			err = fmt.Errorf("%s: %w", strings.TrimSuffix(r.Target, "."), failure)
		}
		for _, ip := range targets[r.Target] {
			endpoints = append(endpoints, endpoint(strings.TrimSuffix(r.Target, "."), ip, r.Port, max(uint32(r.Weight), 1), r.Priority != best))
		}
	}
	for target := range targets {
		if !current[target] {
			delete(targets, target)
		}
	}
	return endpoints, err
}

// lookup returns at least one address or an error.
func (s *Source) lookup(ctx context.Context, name string) ([]string, error) {
	found, err := s.resolver.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return nil, reason(err)
	}
	var ips []string
	for _, ip := range found {
		ip = ip.Unmap()
		if !ip.IsUnspecified() && !ip.IsMulticast() {
			ips = append(ips, ip.String())
		}
	}
	if len(ips) == 0 {
		return nil, errEmpty
	}
	return ips, nil
}

func endpoint(name, ip string, port uint16, weight uint32, backup bool) balancer.Endpoint {
	addr := netip.AddrPortFrom(netip.MustParseAddr(ip), port)
	return balancer.Endpoint{Addr: addr.String(), Name: name, Weight: weight, Backup: backup, Source: "dns"}
}

// order puts primaries first: of an address with two priorities, the better one is kept.
func order(a, b balancer.Endpoint) int {
	if a.Backup != b.Backup {
		if b.Backup {
			return -1
		}
		return 1
	}
	return cmp.Or(netip.MustParseAddrPort(a.Addr).Compare(netip.MustParseAddrPort(b.Addr)), cmp.Compare(b.Weight, a.Weight), strings.Compare(a.Name, b.Name))
}

// reason removes ports and ids, which differ each time, so that a repeated failure is logged only once.
func reason(err error) error {
	dnsError, ok := errors.AsType[*net.DNSError](err)
	switch {
	case err == nil:
		return errEmpty
	case !ok:
		return err
	case dnsError.IsNotFound:
		return errors.New("the name does not exist, or has no records of this type")
	case dnsError.IsTimeout:
		return errors.New("the DNS query timed out")
	}
	text := dnsError.Err
	if i := strings.LastIndex(text, ": "); i >= 0 {
		text = text[i+2:]
	}
	return errors.New(text)
}
