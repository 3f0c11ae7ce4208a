package relay

import (
	"bytes"
	"cmp"
	"crypto/tls"

	"github.com/mqedge/mqedge/proxy/relay/record"
	"golang.org/x/crypto/cryptobyte"
)

// hello is a TLS ClientHello or ServerHello, possibly incomplete. It begins with type, length, version and random (RFC 5246 section 7.4.1).
type hello []byte

const (
	helloHeaderLen = 1 + 3
	helloRandomEnd = helloHeaderLen + 2 + 32
	maxHello       = helloHeaderLen + 1<<16 // crypto/tls refuses longer ones
)

// add appends b, up to the end of the message.
func (h *hello) add(b []byte) {
	if *h == nil { // A hello usually comes in one piece, which then needs one allocation.
		*h = make(hello, 0, min(len(b), hello(b).size()))
	}
	for len(b) > 0 {
		n := min(len(b), h.size()-len(*h))
		if n == 0 {
			return
		}
		*h = append(*h, b[:n]...)
		b = b[n:]
	}
}

// size returns the length of the message, or of its header as long as that is incomplete.
func (h hello) size() int {
	if len(h) < helloHeaderLen {
		return helloHeaderLen
	}
	return min(helloHeaderLen+int(h[1])<<16+int(h[2])<<8+int(h[3]), maxHello)
}

func (h hello) random() []byte {
	if len(h) < helloRandomEnd {
		return nil
	}
	return h[helloRandomEnd-32 : helloRandomEnd]
}

// suite returns the cipher suite of a ServerHello, or 0.
func (h hello) suite() (id uint16) {
	var session cryptobyte.String
	s := cryptobyte.String(h)
	if s.Skip(helloRandomEnd) && s.ReadUint8LengthPrefixed(&session) {
		s.ReadUint16(&id)
	}
	return id
}

const (
	serverName        = 0  // RFC 6066 section 3
	supportedVersions = 43 // RFC 8446 section 4.2.1
)

// ServerName returns the server name (SNI) in a ClientHello, or "". The message must have no record header.
func ServerName(clientHello []byte) string {
	const hostName = 0
	s := cryptobyte.String(hello(clientHello).extension(serverName))
	var names, name cryptobyte.String
	var kind uint8
	if !s.ReadUint16LengthPrefixed(&names) || !names.ReadUint8(&kind) || kind != hostName || !names.ReadUint16LengthPrefixed(&name) {
		return ""
	}
	return string(name)
}

// Offers returns the newest version of TLS and the ALPN names in a ClientHello. The message must have no record header.
func Offers(clientHello []byte) (version uint16, alpn []string) {
	const applicationProtocols = 16 // RFC 7301 section 3.1
	s := cryptobyte.String(hello(clientHello).extension(applicationProtocols))
	var names, name cryptobyte.String
	s.ReadUint16LengthPrefixed(&names)
	for names.ReadUint8LengthPrefixed(&name) {
		alpn = append(alpn, string(name))
	}
	return hello(clientHello).newestVersion(), alpn
}

// newestVersion returns the newest version of TLS that a ClientHello offers, or 0.
func (h hello) newestVersion() (newest uint16) {
	if len(h) < helloRandomEnd {
		return 0
	}
	s := cryptobyte.String(h.extension(supportedVersions))
	var offered cryptobyte.String
	if !s.ReadUint8LengthPrefixed(&offered) {
		return uint16(h[helloHeaderLen])<<8 | uint16(h[helloHeaderLen+1])
	}
	for version := uint16(0); offered.ReadUint16(&version); {
		if version <= tls.VersionTLS13 { // higher values are GREASE (RFC 8701)
			newest = max(newest, version)
		}
	}
	return newest
}

// defaultPayloadLimit applies to TLS records to a client. Many devices have a buffer of only 4096 bytes, and cannot negotiate a record
// size. The other 96 bytes cover the cipher's overhead: at most 85 bytes, with AES-CBC and SHA-384.
const defaultPayloadLimit = 4000

const (
	maxFragmentLength    = 1  // RFC 6066 section 4
	pointFormats         = 11 // RFC 8422 section 5.1.2
	extendedMasterSecret = 23 // RFC 7627 section 5.1
	recordSizeLimit      = 28 // RFC 8449 section 4
	minRecordSize        = 64 // a client must not ask for less
)

// maxPayload returns how much payload a record to the client that sent h may have. If configured is 0, defaultPayloadLimit applies.
func (h hello) maxPayload(version, configured uint16) int {
	asked := h.askedSize()
	if version == tls.VersionTLS13 {
		asked-- // the encrypted type of the record counts as well (RFC 8449 section 4)
	}
	return min(asked, int(cmp.Or(configured, defaultPayloadLimit)))
}

// askedSize returns the lowest record size that the client asks for with max_fragment_length or record_size_limit, or else the maximum of
// TLS. crypto/tls ignores both extensions, so the ServerHello does not confirm them.
func (h hello) askedSize() int {
	size := record.MaxPayload
	if code := h.extension(maxFragmentLength); len(code) == 1 && code[0] >= 1 && code[0] <= 4 {
		size = 256 << code[0]
	}
	if n := h.extension(recordSizeLimit); len(n) == 2 {
		if limit := int(n[0])<<8 | int(n[1]); limit >= minRecordSize {
			size = min(size, limit)
		}
	}
	return size
}

// acceptsFragments reports whether a handshake message to the client may be split over several records.
//
// Mbed TLS before 3.6.3 cannot reassemble such a message, but it accepts a whole one, whatever record size it has asked for. Its
// fingerprint is that it offers the extended master secret, and only the uncompressed point format. wolfSSL looks the same, which is
// harmless, because it accepts whole messages too.
func (h hello) acceptsFragments() bool {
	onlyUncompressed := []byte{1, 0}
	return h.extension(extendedMasterSecret) == nil || !bytes.Equal(h.extension(pointFormats), onlyUncompressed)
}

// extension returns the body of an extension, or nil if there is none.
func (h hello) extension(wanted uint16) []byte {
	var skipped, extensions cryptobyte.String
	s := cryptobyte.String(h)
	if !s.Skip(helloRandomEnd) ||
		!s.ReadUint8LengthPrefixed(&skipped) || // session id
		!s.ReadUint16LengthPrefixed(&skipped) || // cipher suites
		!s.ReadUint8LengthPrefixed(&skipped) || // compression methods
		!s.ReadUint16LengthPrefixed(&extensions) {
		return nil
	}
	for {
		var id uint16
		var body cryptobyte.String
		if !extensions.ReadUint16(&id) || !extensions.ReadUint16LengthPrefixed(&body) {
			return nil
		}
		if id == wanted {
			return body
		}
	}
}
