package resolve

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
)

// hostState is what a [Name] knows about its host from all lookups so far.
//
// A lookup tries candidates from the search list of resolv.conf, such as "emqx.example.com." and "emqx." for the host "emqx". Each has one
// query per address family, IPv4 and IPv6. A query ends with a failure or an answer, which may be "no such host".
type hostState struct {
	host         string
	addrs        []netip.Addr
	err          error              // Why addrs are missing or may be out of date.
	resolvedName string             // The candidate that addrs belong to, if that is known.
	failures     [numFamilies]error // For each family, the error of the latest finished query.
}

// update takes the addresses of the first candidate that has any. It returns false, and changes nothing, if it must wait for a pending
// query in tried.
func (s *hostState) update(tried []candidate) bool {
	i := slices.IndexFunc(tried, candidate.hasAddresses)
	if i < 0 {
		if slices.ContainsFunc(tried, candidate.isPending) {
			return false
		}
		s.err = s.failure(tried)
		return true
	}
	found := tried[i]
	switchesName := found.name != s.resolvedName // The candidate in use is refreshed without waiting.
	if switchesName && slices.ContainsFunc(tried[:i], found.mustWaitFor) {
		return false // An earlier candidate takes precedence, and may still get addresses.
	}
	s.merge(found)
	return true
}

// merge takes c's addresses for each family whose query was answered.
func (s *hostState) merge(c candidate) {
	if isOtherHost := s.resolvedName != "" && s.resolvedName != c.name; isOtherHost {
		s.addrs = nil
	}
	s.resolvedName, s.err = c.name, nil
	var next [numFamilies][]netip.Addr
	for f := range numFamilies {
		q := c.queries[f]
		if q.ended {
			s.failures[f] = q.err
		}
		if q.answered() {
			next[f] = q.addrs
			continue
		}
		// Keep the family's old addresses. A failure marks them as possibly stale.
		if next[f] = f.filter(s.addrs); len(next[f]) > 0 {
			s.err = s.failures[f]
		}
	}
	s.addrs = interleave(next)
}

// endsSearch reports whether to skip the candidates after c. They may be different hosts, so a DNS failure must not cause a switch to them.
func (s *hostState) endsSearch(c candidate) bool { return s.holdsUnconfirmed(c) || c.hasAddresses() }

// holdsUnconfirmed reports whether the known addresses belong to c, and c's query for some of them is pending or has failed.
func (s *hostState) holdsUnconfirmed(c candidate) bool {
	for f := range numFamilies {
		unconfirmed := len(f.filter(s.addrs)) > 0 && !c.queries[f].answered()
		if c.name == s.resolvedName && unconfirmed {
			return true
		}
	}
	return false
}

// awaitsConfirmation narrows holdsUnconfirmed to the case that waiting can decide: c has no addresses yet, and a query is pending.
func (s *hostState) awaitsConfirmation(c candidate) bool {
	return s.holdsUnconfirmed(c) && !c.hasAddresses() && c.isPending()
}

// failure returns why no candidate has addresses. It prefers the errors for s.resolvedName and for the plain host name. Errors from
// other search domains count only if neither name was tried.
func (s *hostState) failure(tried []candidate) error {
	isUnrelated := func(c candidate) bool { return c.name != s.resolvedName && c.name != s.host && c.name != s.host+"." }
	if related := slices.DeleteFunc(slices.Clone(tried), isUnrelated); len(related) > 0 {
		tried = related
	}
	for _, c := range tried {
		if err := cmp.Or(c.queries[ipv4].err, c.queries[ipv6].err); err != nil {
			return err
		}
	}
	return &net.DNSError{Err: "no such host", Name: s.host, IsNotFound: true}
}

// interleave alternates between the families, so that an unreachable family delays a connection only once (RFC 8305 section 4). IPv4
// comes first, because EMQX listens only on IPv4 by default.
func interleave(byFamily [numFamilies][]netip.Addr) (all []netip.Addr) {
	for i := range max(len(byFamily[ipv4]), len(byFamily[ipv6])) {
		for _, ips := range byFamily {
			if i < len(ips) {
				all = append(all, ips[i])
			}
		}
	}
	return all
}
