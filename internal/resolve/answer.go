package resolve

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
)

// answer is what is known about a host. It decides what the results of queries change.
type answer struct {
	host     string
	addrs    []netip.Addr
	err      error           // Why addrs are missing or may be out of date.
	origin   string          // The candidate that addrs belong to, if that is known.
	failures [families]error // The result of the last query of each family that has ended.
}

// update applies the results that the candidates have so far. It returns false, and changes nothing, if it needs more results.
func (a *answer) update(tried []candidate) bool {
	i := slices.IndexFunc(tried, candidate.hasAddresses)
	if i < 0 {
		if slices.ContainsFunc(tried, candidate.isPending) {
			return false
		}
		a.err = a.failure(tried)
		return true
	}
	found := tried[i]
	if found.name != a.origin && slices.ContainsFunc(tried[:i], found.mustWaitFor) {
		return false
	}
	a.merge(found)
	return true
}

// merge takes the addresses of each family that was answered, and keeps those of the other.
func (a *answer) merge(c candidate) {
	if isOtherHost := a.origin != "" && a.origin != c.name; isOtherHost {
		a.addrs = nil
	}
	a.origin, a.err = c.name, nil
	var next [families][]netip.Addr
	for f := range families {
		q := c.queries[f]
		if q.ended {
			a.failures[f] = q.err
		}
		if q.answered() {
			next[f] = q.addrs
			continue
		}
		if next[f] = f.filter(a.addrs); len(next[f]) > 0 {
			a.err = a.failures[f]
		}
	}
	a.addrs = interleave(next)
}

// endsSearch reports whether the candidates after c are irrelevant. A failure does not lead to another host while the known one may exist.
func (a *answer) endsSearch(c candidate) bool {
	for f := range families {
		unconfirmed := len(f.filter(a.addrs)) > 0 && !c.queries[f].answered()
		if c.name == a.origin && unconfirmed {
			return true
		}
	}
	return c.hasAddresses()
}

// mayBeGone reports whether c is the known host, and an open query has yet to show whether it still exists.
func (a *answer) mayBeGone(c candidate) bool {
	return a.endsSearch(c) && !c.hasAddresses() && c.isPending()
}

// failure returns why no candidate has addresses. The errors of unrelated search domains only count if the search got no further.
func (a *answer) failure(tried []candidate) error {
	isUnrelated := func(c candidate) bool { return c.name != a.origin && c.name != a.host && c.name != a.host+"." }
	if related := slices.DeleteFunc(slices.Clone(tried), isUnrelated); len(related) > 0 {
		tried = related
	}
	for _, c := range tried {
		if err := cmp.Or(c.queries[ipv4].err, c.queries[ipv6].err); err != nil {
			return err
		}
	}
	return &net.DNSError{Err: "no such host", Name: a.host, IsNotFound: true}
}

// interleave alternates between the families, so that an unreachable one delays a connection only once (RFC 8305 section 4). IPv4 comes
// first, because EMQX listens only there by default.
func interleave(byFamily [families][]netip.Addr) (all []netip.Addr) {
	for i := range max(len(byFamily[ipv4]), len(byFamily[ipv6])) {
		for _, ips := range byFamily {
			if i < len(ips) {
				all = append(all, ips[i])
			}
		}
	}
	return all
}
