package proxyheader

import (
	"encoding/binary"
	"net/netip"
	"strconv"

	"github.com/pires/go-proxyproto"
)

// Append appends the header in version 1 or 2. Version 1 says nothing about TLS.
func (h *Header) Append(dst []byte, version byte) ([]byte, error) {
	source, destination := sameFamily(h.Source, h.Destination)
	if version == 1 {
		return appendHeaderV1(dst, source, destination), nil
	}
	var tlvs []byte
	if h.TLS != (TLS{}) {
		list, err := h.TLS.tlvs()
		if err != nil {
			return nil, err
		}
		if tlvs, err = proxyproto.JoinTLVs(list); err != nil {
			return nil, err
		}
	}
	return appendHeaderV2(dst, source, destination, tlvs), nil
}

// The library needs eight allocations per connection for these two.

// appendHeaderV1 appends a header as in section 2.1. Both addresses must be of the same family.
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
func appendHeaderV2(dst []byte, source, destination netip.AddrPort, tlvs []byte) []byte {
	dst = append(dst, signatureV2...)
	const proxy, tcp4, tcp6 = 0x21, 0x11, 0x21 // version 2 with the command; family with the transport
	if source.Addr().Is4() {
		dst = append(dst, proxy, tcp4)
		dst = binary.BigEndian.AppendUint16(dst, uint16(2*4+2*2+len(tlvs)))
		from, to := source.Addr().As4(), destination.Addr().As4()
		dst = append(append(dst, from[:]...), to[:]...)
	} else {
		dst = append(dst, proxy, tcp6)
		dst = binary.BigEndian.AppendUint16(dst, uint16(2*16+2*2+len(tlvs)))
		from, to := source.Addr().As16(), destination.Addr().As16()
		dst = append(append(dst, from[:]...), to[:]...)
	}
	dst = binary.BigEndian.AppendUint16(dst, source.Port())
	dst = binary.BigEndian.AppendUint16(dst, destination.Port())
	return append(dst, tlvs...)
}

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
