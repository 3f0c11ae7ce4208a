package proxyheader

import (
	"encoding/binary"
	"net/netip"
	"strconv"
)

// Append appends the PROXY header in version 1 or 2. Version 1 says nothing about TLS.
//
// Every connection needs a header, so Append writes it straight into dst. The library go-proxyproto would need up to 18 allocations. Tests
// compare the bytes with the library's.
func (h *Header) Append(dst []byte, version byte) []byte {
	source, destination := sameFamily(h.Source, h.Destination)
	if version == 1 {
		return appendHeaderV1(dst, source, destination)
	}
	return appendHeaderV2(dst, source, destination, &h.TLS)
}

// appendHeaderV1 appends a header as in section 2.1 of the PROXY specification. Both addresses must be of the same family.
func appendHeaderV1(dst []byte, source, destination netip.AddrPort) []byte {
	dst = append(dst, "PROXY TCP4 "...)
	if source.Addr().Is6() {
		dst[len(dst)-2] = '6'
	}
	dst = append(source.Addr().WithZone("").AppendTo(dst), ' ')
	dst = append(destination.Addr().WithZone("").AppendTo(dst), ' ')
	dst = append(strconv.AppendUint(dst, uint64(source.Port()), 10), ' ')
	return append(strconv.AppendUint(dst, uint64(destination.Port()), 10), "\r\n"...)
}

// appendHeaderV2 appends a header as in section 2.2. Both addresses must be of the same family.
func appendHeaderV2(dst []byte, source, destination netip.AddrPort, tlsInfo *TLS) []byte {
	const proxy, tcp4, tcp6 = 0x21, 0x11, 0x21 // version 2 with the command PROXY; TCP over IPv4; TCP over IPv6
	family := byte(tcp6)
	if source.Addr().Is4() {
		family = tcp4
	}
	dst = append(dst, signatureV2...)
	dst = append(dst, proxy, family, 0, 0)
	body := len(dst)
	dst = append(dst, source.Addr().AsSlice()...)
	dst = append(dst, destination.Addr().AsSlice()...)
	dst = binary.BigEndian.AppendUint16(dst, source.Port())
	dst = binary.BigEndian.AppendUint16(dst, destination.Port())
	dst = tlsInfo.appendTLVs(dst)
	setLength(dst, body)
	return dst
}

// setLength writes the length of b[body:] into the two bytes before it.
func setLength(b []byte, body int) { binary.BigEndian.PutUint16(b[body-2:], uint16(len(b)-body)) }

// sameFamily converts an IPv4 address to IPv6 if the other one is IPv6, because a header has one family for both.
func sameFamily(a, b netip.AddrPort) (netip.AddrPort, netip.AddrPort) {
	if a.Addr().Is4() == b.Addr().Is4() {
		return a, b
	}
	in6 := func(ap netip.AddrPort) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom16(ap.Addr().As16()), ap.Port())
	}
	return in6(a), in6(b)
}
