package gossip

import (
	"net/netip"
	"slices"
	"strings"
)

// Reasons for refusing data of other members. They are the keys of [Stats].Refused, and few enough to be labels of a metric.
const (
	refusedAddress   = "address"   // outside of allow, or one that no endpoint and no member can have
	refusedLoopback  = "loopback"  // a loopback address announced from another host
	refusedMalformed = "malformed" // cannot be decoded
	refusedTooMany   = "too_many"  // over a limit
	refusedClock     = "clock"     // from a clock that is far ahead
	refusedKey       = "key"       // not encrypted with one of our keys
	refusedLabel     = "label"     // The sender belongs to another cluster.
	refusedProtocol  = "protocol"  // another product or version
)

// allowList holds the ranges in which members and endpoints may have their addresses. An empty list allows all.
type allowList []netip.Prefix

// refusedRanges are only allowed if the list has a prefix within the range. Nothing serves devices there, and connecting to such an address
// can do harm, as with the metadata services of clouds.
var refusedRanges = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("240.0.0.0/4"), // with the broadcast address
	netip.MustParsePrefix("fe80::/10"),
	netip.MustParsePrefix("fd00:ec2::/32"), // metadata of AWS
	netip.MustParsePrefix("100.100.100.200/32"),
}

var (
	loopback4 = netip.MustParsePrefix("127.0.0.0/8")
	loopback6 = netip.MustParsePrefix("::1/128")
)

// memberRefusal returns why a member may not have this address, or "".
func (l allowList) memberRefusal(ip netip.Addr) string {
	ip = ip.Unmap()
	if !ip.IsValid() || ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" || !l.contains(ip) {
		return refusedAddress
	}
	for _, s := range refusedRanges {
		if s.Contains(ip) && !l.allowsExplicitly(ip, s) {
			return refusedAddress
		}
	}
	return ""
}

// endpointRefusal returns why an endpoint may not have this address, or "". A loopback address needs an explicit prefix in the
// list, unless sameHost says that the announcer shares this host's loopback.
func (l allowList) endpointRefusal(addr netip.AddrPort, sameHost bool) string {
	if addr.Port() == 0 {
		return refusedAddress
	}
	ip := addr.Addr().Unmap()
	if reason := l.memberRefusal(ip); reason != "" {
		return reason
	}
	if ip.IsLoopback() && !sameHost && !l.allowsExplicitly(ip, loopback4) && !l.allowsExplicitly(ip, loopback6) {
		return refusedLoopback
	}
	return ""
}

func (l allowList) contains(ip netip.Addr) bool {
	return len(l) == 0 || slices.ContainsFunc(l, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// allowsExplicitly reports whether a prefix of the list contains ip and lies inside within. So 0.0.0.0/0 does not allow 127.0.0.1.
func (l allowList) allowsExplicitly(ip netip.Addr, within netip.Prefix) bool {
	return slices.ContainsFunc(l, func(p netip.Prefix) bool {
		return p.Contains(ip) && within.Contains(p.Addr()) && p.Bits() >= within.Bits()
	})
}

func (l allowList) String() string {
	if len(l) == 0 {
		return "all"
	}
	var parts []string
	for _, p := range l {
		parts = append(parts, p.String())
	}
	return strings.Join(parts, ", ")
}
