package forwarded

import (
	"errors"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Errors of [Fields.Chain]. In both cases, the client may have forged the fields.
var (
	errMalformed     = errors.New("the Forwarded header is malformed")
	errContradictory = errors.New("X-Forwarded-For and Forwarded name different clients: configure the load balancer to remove the header that it does not set")
)

// Chain is the client of a request, followed by the trusted proxies that the request has passed. A port is 0 if it is unknown.
type Chain []netip.AddrPort

// Client returns the first address, or the zero value if the chain is empty.
func (c Chain) Client() netip.AddrPort {
	if len(c) == 0 {
		return netip.AddrPort{}
	}
	return c[0]
}

// Chain finds the client in the X-Forwarded-For and Forwarded headers. Call it only if the request comes from a trusted proxy. The client
// is the rightmost untrusted address, or the leftmost if all are trusted. Earlier addresses are dropped, because they may be forged.
//
// A proxy may give its client as "unknown", or hide the address. The next address, which is that proxy's own, then counts as the client.
// If no address follows, the chain is empty.
func (f Fields) Chain(trusted func(netip.Addr) bool) (Chain, error) {
	xff, standard := parser{trusted: trusted}, parser{trusted: trusted}
	for _, value := range f.XForwardedFor {
		for element := range strings.SplitSeq(value, ",") {
			if element = strings.Trim(element, " \t"); element != "" {
				xff.add(parseHop(strings.Trim(element, `"`)))
			}
		}
	}
	for _, value := range f.Forwarded {
		if !standard.addForwarded(value) {
			return nil, errMalformed
		}
	}
	switch {
	case !xff.hasHops:
		return standard.chain, nil
	case standard.hasHops && standard.chain.Client().Addr() != xff.chain.Client().Addr():
		return nil, errContradictory // Proxies write one of the two fields, and pass on the other unchecked.
	}
	return xff.chain, nil
}

// parser builds a chain from the hops in one field, from left to right.
type parser struct {
	trusted func(netip.Addr) bool
	hasHops bool
	chain   Chain
}

// add adds a hop, which is the zero value if its address is unknown. An unknown or untrusted hop discards the earlier hops.
func (p *parser) add(hop netip.AddrPort) {
	p.hasHops = true
	if !hop.IsValid() || !p.trusted(hop.Addr()) {
		p.chain = p.chain[:0]
	}
	if hop.IsValid() {
		p.chain = append(p.chain, hop)
	}
}

// addForwarded adds the hops in a value of Forwarded (RFC 7239 section 4). Commas separate the hops, and semicolons the pairs of one hop.
// It returns false if the value is malformed, because with an unclosed quote a client could hide what a proxy has appended.
func (p *parser) addForwarded(value string) bool {
	var hop netip.AddrPort
	hasFor, empty := false, true
	for rest := value; ; {
		name, text, after, ok := cutPair(rest)
		if !ok {
			return false
		}
		empty = empty && name == ""
		if strings.EqualFold(name, "for") {
			if hasFor {
				return false
			}
			hop, hasFor = parseHop(text), true
		}
		if after != "" && after[0] == ';' {
			rest = after[1:]
			continue
		}
		if !empty {
			p.add(hop)
		}
		if after == "" {
			return true
		}
		hop, hasFor, empty = netip.AddrPort{}, false, true
		rest = after[1:]
	}
}

// cutPair cuts name=value from the start of s; name is "" for an empty pair. after is empty, or begins with a semicolon or a comma. A value
// without quotes may have colons and brackets, which some proxies do not quote.
func cutPair(s string) (name, value, after string, ok bool) {
	s = strings.TrimLeft(s, " \t")
	if s == "" || s[0] == ';' || s[0] == ',' {
		return "", "", s, true
	}
	name, rest, found := strings.Cut(s, "=")
	if !found || !httpguts.ValidHeaderFieldName(name) {
		return "", "", "", false
	}
	end := 0
	if strings.HasPrefix(rest, `"`) {
		if end = endOfQuoted(rest); end < 0 {
			return "", "", "", false
		}
		value = rest[1 : end-1]
	} else {
		if end = strings.IndexAny(rest, "\" \t;,"); end < 0 {
			end = len(rest)
		}
		value = rest[:end]
	}
	after = strings.TrimLeft(rest[end:], " \t")
	return name, value, after, end > 0 && (after == "" || after[0] == ';' || after[0] == ',')
}

// endOfQuoted returns the index after the quoted string at the start of s, or -1 if it has no end.
func endOfQuoted(s string) int {
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return -1
}

// parseHop parses an address with or without a port (RFC 7239 section 6). It returns the zero value for "unknown" and
// for names that proxies use to hide an address.
func parseHop(s string) netip.AddrPort {
	host, port := s, ""
	if strings.HasPrefix(s, "[") {
		host, port, _ = strings.Cut(s[1:], "]")
		port = strings.TrimPrefix(port, ":")
	} else if strings.Count(s, ":") == 1 {
		host, port, _ = strings.Cut(s, ":")
	}
	addr, err := netip.ParseAddr(host)
	if err != nil {
		return netip.AddrPort{}
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		number = 0 // ports may be hidden, too
	}
	return netip.AddrPortFrom(addr.Unmap().WithZone(""), uint16(number))
}
