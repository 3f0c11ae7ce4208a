package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/slicesx"
)

var errEmpty = errors.New("the DNS response contains no usable address")

// query returns the SRV records, ordered by target, and looks up their targets. For type A it makes up one record with the name and the port.
func (s *Source) query(ctx context.Context, targets *hosts) ([]*net.SRV, error) {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	records := []*net.SRV{{Target: s.o.Name, Port: s.o.Port}}
	if s.o.Type == SRV {
		var err error
		if _, records, err = s.resolver.LookupSRV(ctx, "", "", s.o.Name); len(records) == 0 {
			return nil, emptyResultError(err)
		}
	}
	// The resolver shuffles the records. Without an order, a different target's failure would be logged each time.
	slices.SortFunc(records, func(a, b *net.SRV) int { return strings.Compare(a.Target, b.Target) })
	var names []string
	for _, r := range records {
		if isAvailable(r) {
			names = append(names, r.Target)
		}
	}
	targets.lookUp(ctx, names)
	return records, nil
}

// endpoints returns the sorted endpoints of the records. It also returns an error if some are missing or may be out of date.
func (s *Source) endpoints(records []*net.SRV, targets *hosts) (endpoints []balancer.Endpoint, err error) {
	records = slicesx.Filter(records, isAvailable)
	bestPriority := uint16(math.MaxUint16)
	for _, r := range records {
		bestPriority = min(bestPriority, r.Priority)
	}
	for _, r := range records {
		e := balancer.Endpoint{Weight: max(uint32(r.Weight), 1), Backup: r.Priority != bestPriority, Source: "dns"}
		ips, failure := targets.addresses(r.Target)
		if s.o.Type == SRV {
			e.Name = withoutDot(r.Target)
			if failure != nil {
				failure = fmt.Errorf("%s: %w", e.Name, failure)
			}
		}
		err = cmp.Or(err, failure)
		for _, ip := range ips {
			e.Addr = netip.AddrPortFrom(ip, r.Port).String()
			endpoints = append(endpoints, e)
		}
	}
	if len(endpoints) == 0 {
		return nil, cmp.Or(err, errEmpty)
	}
	slices.SortFunc(endpoints, compareEndpoints)
	endpoints = slices.CompactFunc(endpoints, func(a, b balancer.Endpoint) bool { return a.Addr == b.Addr })
	if len(endpoints) > maxEndpoints {
		endpoints = endpoints[:maxEndpoints]
		err = fmt.Errorf("the DNS response has more than %d endpoints; the rest are ignored", maxEndpoints)
	}
	return endpoints, err
}

// isAvailable is false for a record which states that there is no such service (RFC 2782).
func isAvailable(r *net.SRV) bool { return r.Port != 0 && r.Target != "." }

// compareEndpoints puts primaries before backups, and sorts each group by address, and then by descending weight.
func compareEndpoints(a, b balancer.Endpoint) int {
	if a.Backup != b.Backup {
		if b.Backup {
			return -1
		}
		return 1
	}
	return cmp.Or(netip.MustParseAddrPort(a.Addr).Compare(netip.MustParseAddrPort(b.Addr)), cmp.Compare(b.Weight, a.Weight), strings.Compare(a.Name, b.Name))
}

// emptyResultError says why a query gave no usable result; err may be nil. It removes ports and ids, which differ each time, so that a
// repeated failure is logged only once.
func emptyResultError(err error) error {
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
	if _, cause, found := strings.CutLast(text, ": "); found {
		text = cause
	}
	return errors.New(text)
}
