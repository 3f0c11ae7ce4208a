package proxyheader

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"github.com/pires/go-proxyproto"
)

const (
	maxHeaderV1 = 107  // section 2.1 of the PROXY protocol specification
	maxHeaderV2 = 4096 // the length field permits 64 KiB; addresses and known TLVs need much less
)

var errNotProxyHeader = errors.New("the peer is in proxy_protocol.trust, but its connection does not begin with a PROXY header")

// Read reads a PROXY header of either version, and also returns the bytes that it has read after the header.
func Read(r io.Reader) (Header, []byte, error) {
	raw, rest, err := readHeader(r)
	if err != nil || raw.Command.IsLocal() {
		return Header{}, rest, err
	}
	source, destination, ok := raw.TCPAddrs()
	if !ok {
		return Header{}, rest, errors.New("the PROXY header contains no TCP addresses")
	}
	h := Header{Source: unmap(source.AddrPort()), Destination: unmap(destination.AddrPort())}
	if tlvs, err := raw.TLVs(); err == nil {
		h.TLS = readTLS(tlvs)
	}
	return h, rest, nil
}

// ErrUnexpected describes a PROXY header from a peer that the listener does not expect to send one.
var ErrUnexpected = errors.New("it looks like a PROXY protocol header from a peer that is not in proxy_protocol.trust")

// Resembles reports whether b looks like the start of a PROXY header. Five matching bytes are enough, because callers may have no more:
// crypto/tls reports only the first five bytes of a stream that is not TLS.
func Resembles(b []byte) bool {
	begins, known := Begins(b)
	return begins || !known && len(b) >= 5
}

// Begins reports whether a stream that starts with b begins with a header. known is false if more bytes are needed to tell.
func Begins(b []byte) (begins, known bool) {
	if bytes.HasPrefix(b, []byte(signatureV1)) || bytes.HasPrefix(b, []byte(signatureV2)) {
		return true, true
	}
	return false, !strings.HasPrefix(signatureV1, string(b)) && !strings.HasPrefix(signatureV2, string(b))
}

func unmap(ap netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()) }

// readHeader reads a complete header within the size limits, and only then lets the library parse it.
func readHeader(r io.Reader) (*proxyproto.Header, []byte, error) {
	buf := make([]byte, 0, 512)
	for {
		n, err := r.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		size, headerErr := headerSize(buf)
		if headerErr != nil {
			return nil, nil, headerErr
		}
		if size > 0 && len(buf) >= size {
			h, headerErr := proxyproto.Read(bufio.NewReader(bytes.NewReader(inOneFamily(buf[:size]))))
			return h, buf[size:], headerErr
		}
		if err != nil {
			return nil, nil, err
		}
		if len(buf) == cap(buf) {
			buf = append(make([]byte, 0, maxHeaderV2+16), buf...)
		}
	}
}

// inOneFamily rewrites a v1 header with one IPv4 and one IPv6 address to use IPv6 for both, and returns any other header as it is. Section
// 2.1 forbids mixed families, but nginx sends and accepts them, because its realip module replaces only the address of the client.
func inOneFamily(header []byte) []byte {
	mayHaveIPv6 := bytes.HasPrefix(header, []byte(signatureV1)) && bytes.ContainsRune(header, ':')
	if !mayHaveIPv6 {
		return header
	}
	const family, source, destination, fieldCount = 1, 2, 3, 6
	fields := strings.Split(string(header), " ")
	if len(fields) != fieldCount || fields[family] != "TCP4" && fields[family] != "TCP6" {
		return header
	}
	from, fromErr := netip.ParseAddr(fields[source])
	to, toErr := netip.ParseAddr(fields[destination])
	if fromErr != nil || toErr != nil || from.Is4() == to.Is4() {
		return header
	}
	ipv4 := source
	if to.Is4() {
		ipv4 = destination
	}
	fields[family], fields[ipv4] = "TCP6", "::ffff:"+fields[ipv4]
	return []byte(strings.Join(fields, " "))
}

// headerSize returns the size of the header at the start of b, or 0 if more bytes are needed to tell.
func headerSize(b []byte) (int, error) {
	switch {
	case bytes.HasPrefix(b, []byte(signatureV1)):
		if end := bytes.Index(b[:min(len(b), maxHeaderV1)], []byte("\r\n")); end >= 0 {
			return end + 2, nil
		}
		if len(b) >= maxHeaderV1 {
			return 0, fmt.Errorf("the PROXY v1 header exceeds the maximum of %d bytes", maxHeaderV1)
		}
		return 0, nil
	case bytes.HasPrefix(b, []byte(signatureV2)):
		if len(b) < 16 {
			return 0, nil
		}
		n := int(binary.BigEndian.Uint16(b[14:]))
		if n > maxHeaderV2 {
			return 0, fmt.Errorf("the PROXY v2 header has %d bytes, which exceeds the maximum of %d", n, maxHeaderV2)
		}
		return 16 + n, nil
	case strings.HasPrefix(signatureV1, string(b)), strings.HasPrefix(signatureV2, string(b)):
		return 0, nil
	}
	return 0, errNotProxyHeader
}
