package convert

import (
	"net/netip"
	"strings"
)

var (
	allIPv4 = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	allIPv6 = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
)

// Addresses is a set of IPv4 and IPv6 addresses. The zero value is empty.
type Addresses struct{ four, six *tree }

// Everyone returns the set of all addresses.
func Everyone() Addresses { return Addresses{&tree{}, &tree{}} }

// From returns the set of the addresses in any of the prefixes.
func From(prefixes ...netip.Prefix) Addresses {
	var a Addresses
	for _, p := range prefixes {
		if t := path(p); p.Addr().Is4() {
			a.four = a.four.or(t)
		} else {
			a.six = a.six.or(t)
		}
	}
	return a
}

func (a Addresses) Or(b Addresses) Addresses  { return Addresses{a.four.or(b.four), a.six.or(b.six)} }
func (a Addresses) And(b Addresses) Addresses { return Addresses{a.four.and(b.four), a.six.and(b.six)} }
func (a Addresses) Not() Addresses            { return Addresses{a.four.not(), a.six.not()} }

// Without returns the addresses of a that are not in b.
func (a Addresses) Without(b Addresses) Addresses { return a.And(b.Not()) }

// Empty reports whether the set is empty.
func (a Addresses) Empty() bool { return a.four == nil && a.six == nil }

// Size returns a measure for comparing sets: 0 for the empty one, 2 for all addresses.
func (a Addresses) Size() float64 { return a.four.share() + a.six.share() }

// Most reports whether a contains at least half of the IPv4 or of the IPv6 addresses.
func (a Addresses) Most() bool { return max(a.four.share(), a.six.share()) >= 0.5 }

// Lists returns the shortest allow and deny lists with which a listener serves exactly the addresses of a. Without allow it serves all, and
// deny takes precedence.
func (a Addresses) Lists() (allow, deny []netip.Prefix) {
	if a.Empty() {
		return nil, Everybody() // Deny 0.0.0.0/0 and ::/0, because an empty allow list allows all.
	}
	allowed4, other4 := a.four.lists(allIPv4)
	allowed6, other6 := a.six.lists(allIPv6)
	shortest := allowed4.join(allowed6)
	if other := other4.join(other6); other.len() < shortest.len() {
		shortest = other
	}
	return shortest.allow, shortest.deny
}

// Prefixes returns the smallest list of prefixes that contains exactly the addresses of a.
func (a Addresses) Prefixes() []netip.Prefix {
	return a.six.prefixes(allIPv6, a.four.prefixes(allIPv4, nil))
}

// String names the addresses for a message, such as "10.0.0.0/8, 192.0.2.1" or "everybody except 10.0.0.0/8".
func (a Addresses) String() string { return a.describe("everybody") }

// Origin is like String, for a message that has the word "from" before it.
func (a Addresses) Origin() string { return a.describe("everywhere") }

func (a Addresses) describe(wordForAll string) string {
	allow, deny := a.Lists()
	switch {
	case a.Empty():
		return "nobody"
	case allow == nil && deny == nil:
		return wordForAll
	case allow == nil:
		return wordForAll + " except " + enumerate(deny)
	case deny == nil:
		return enumerate(allow)
	}
	return enumerate(allow) + " except " + enumerate(deny)
}

func enumerate(prefixes []netip.Prefix) string {
	const shown = 8
	var texts []string
	for i, p := range prefixes {
		switch {
		case i == shown:
			return strings.Join(texts, ", ") + ", …"
		case p.IsSingleIP():
			texts = append(texts, p.Addr().String())
		default:
			texts = append(texts, p.String())
		}
	}
	return strings.Join(texts, ", ")
}

// tree is a set of addresses of one family as a binary tree: low contains those whose next bit is 0, high those with 1. nil is the empty
// set, and a tree without branches contains all.
type tree struct{ low, high *tree }

// path returns the tree of one prefix.
func path(p netip.Prefix) *tree {
	t, bytes := &tree{}, p.Addr().AsSlice()
	for bit := p.Bits() - 1; bit >= 0; bit-- {
		if bytes[bit/8]&(0x80>>(bit%8)) == 0 {
			t = &tree{low: t}
		} else {
			t = &tree{high: t}
		}
	}
	return t
}

func branch(low, high *tree) *tree {
	switch {
	case low == nil && high == nil:
		return nil
	case low.all() && high.all():
		return low
	}
	return &tree{low, high}
}

func (t *tree) all() bool { return t != nil && t.low == nil && t.high == nil }

func (t *tree) not() *tree {
	switch {
	case t == nil:
		return &tree{}
	case t.all():
		return nil
	}
	return branch(t.low.not(), t.high.not())
}

func (t *tree) or(other *tree) *tree {
	switch {
	case t == nil || other.all():
		return other
	case other == nil || t.all() || t == other:
		return t
	}
	return branch(t.low.or(other.low), t.high.or(other.high))
}

func (t *tree) and(other *tree) *tree {
	switch {
	case other == nil || t.all():
		return other
	case t == nil || other.all() || t == other:
		return t
	}
	return branch(t.low.and(other.low), t.high.and(other.high))
}

// share returns the fraction of all addresses that is in t.
func (t *tree) share() float64 {
	switch {
	case t == nil:
		return 0
	case t.all():
		return 1
	}
	return (t.low.share() + t.high.share()) / 2
}

// lists are the items of allow and deny for a part of the addresses.
type lists struct{ allow, deny []netip.Prefix }

func (l lists) len() int { return len(l.allow) + len(l.deny) }

func (l lists) join(other lists) lists {
	if l.len() == 0 {
		return other
	}
	return lists{append(l.allow, other.allow...), append(l.deny, other.deny...)}
}

// lists returns the shortest lists for t, the subtree at prefix p. The first result applies if a shorter prefix already allows all of p,
// and the second if none does.
func (t *tree) lists(p netip.Prefix) (allowed, otherwise lists) {
	switch {
	case t == nil:
		return lists{deny: []netip.Prefix{p}}, lists{}
	case t.all():
		return lists{}, lists{allow: []netip.Prefix{p}}
	}
	low, high := halves(p)
	lowAllowed, lowOtherwise := t.low.lists(low)
	highAllowed, highOtherwise := t.high.lists(high)
	allowed, otherwise = lowAllowed.join(highAllowed), lowOtherwise.join(highOtherwise)
	if 1+allowed.len() < otherwise.len() {
		otherwise = lists{allow: []netip.Prefix{p}}.join(allowed)
	}
	return allowed, otherwise
}

// prefixes appends the prefixes of t, whose addresses begin with p.
func (t *tree) prefixes(p netip.Prefix, to []netip.Prefix) []netip.Prefix {
	switch {
	case t == nil:
		return to
	case t.all():
		return append(to, p)
	}
	low, high := halves(p)
	return t.high.prefixes(high, t.low.prefixes(low, to))
}

func halves(p netip.Prefix) (low, high netip.Prefix) {
	bits := p.Bits() + 1
	bytes := p.Addr().AsSlice()
	bytes[(bits-1)/8] |= 0x80 >> ((bits - 1) % 8)
	upper, _ := netip.AddrFromSlice(bytes)
	return netip.PrefixFrom(p.Addr(), bits), netip.PrefixFrom(upper, bits)
}
