package access

import (
	"fmt"
	"net/netip"
	"strings"
)

var errHost = fmt.Errorf("%w: its host is not a single name or address with an optional port", ErrBadRequest)

// hostOf returns a request's Host or :authority without the port. It refuses a value in which different servers could find different
// hosts, such as a%2Eb, a@b, "a, b" or a:1:2.
func hostOf(authority string) (string, error) {
	if strings.Count(authority, ":") > 1 {
		if _, err := netip.ParseAddr(authority); err == nil {
			return authority, nil // some devices leave out the brackets of IPv6
		}
	}
	host, port, _ := strings.Cut(authority, ":")
	valid := !strings.ContainsFunc(host, func(r rune) bool { return !isLetter(r) && !isDigit(r) && r != '.' && r != '-' && r != '_' })
	if inner, bracketed := strings.CutPrefix(authority, "["); bracketed {
		var closed bool
		host, port, closed = strings.Cut(inner, "]")
		a, err := netip.ParseAddr(host)
		valid = closed && err == nil && a.Is6() && (port == "" || port[0] == ':')
		port = strings.TrimPrefix(port, ":")
	}
	if !valid || strings.ContainsFunc(port, func(r rune) bool { return !isDigit(r) }) {
		return "", errHost
	}
	return host, nil
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }
func isDigit(r rune) bool  { return '0' <= r && r <= '9' }
