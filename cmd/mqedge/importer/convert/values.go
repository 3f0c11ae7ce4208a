package convert

import (
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	dotsOnly = regexp.MustCompile(`^[0-9.]+$`)
	hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?$`)
)

// Address parses host:port.
func Address(text string) (string, bool) {
	host, portText, err := net.SplitHostPort(text)
	if err != nil {
		return "", false
	}
	port, ok := Number(portText)
	if !ok || port < 1 || port > 65535 {
		return "", false
	}
	if strings.HasPrefix(text, "[") {
		if ip, err := netip.ParseAddr(host); err != nil || !ip.Is6() || ip.Zone() != "" {
			return "", false
		}
	} else if !IsHost(host) {
		return "", false
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), true
}

// IsHost reports whether a text is a name or an IPv4 address.
func IsHost(host string) bool {
	if dotsOnly.MatchString(host) {
		ip, err := netip.ParseAddr(host)
		return err == nil && ip.Is4()
	}
	return len(host) <= 253 && hostName.MatchString(host)
}

// Count parses a connection limit. Unlike [Number], it accepts values above a million.
func Count(text string) (int, bool) {
	n, err := strconv.ParseInt(text, 10, 32)
	return int(n), err == nil && n >= 0 && !strings.HasPrefix(text, "+") && !strings.HasPrefix(text, "-")
}

// Number parses an integer from 0 to a million. For connection limits, use [Count].
func Number(text string) (int, bool) {
	n, err := strconv.Atoi(text)
	return n, err == nil && n >= 0 && n <= 1_000_000 && !strings.HasPrefix(text, "+") && !strings.HasPrefix(text, "-")
}

// Prefix parses an address or a range. Bits beyond the mask are ignored.
func Prefix(text string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return netip.Prefix{}, false
	}
	if p.Addr().Is4In6() {
		if p.Bits() < 96 {
			return netip.Prefix{}, false
		}
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	return p.Masked(), true
}

// SourceAddress parses a source address for connections to endpoints.
func SourceAddress(text string) (string, bool) {
	ip, err := netip.ParseAddr(text)
	if err != nil || ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" || ip.Unmap().Is6() && ip.IsLinkLocalUnicast() {
		return "", false
	}
	return ip.Unmap().String(), true
}

// Everybody returns [Everyone] as prefixes: 0.0.0.0/0 and ::/0.
func Everybody() []netip.Prefix {
	return []netip.Prefix{allIPv4, allIPv6}
}

// Control reports whether a character is not allowed in mqedge's configuration.
//
// That includes [utf8.RuneError], which stands for a byte that is not valid UTF-8: see [Misencoded].
func Control(c rune) bool {
	isControl := c < ' ' || c >= 0x7f && c <= 0x9f
	return isControl || c == utf8.RuneError || c == 0xfeff || c == 0xfffe || c == 0xffff
}
