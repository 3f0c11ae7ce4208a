// Package sniff recognises the protocol of a stream from its first bytes, and tells when the client's first message is complete. Package
// proxy uses it for listeners with protocol auto, and to wait for a whole ClientHello or HTTP head. Start reading at [Of].
//
// The package reads nothing itself. Whenever more bytes have arrived, the caller passes the whole stream so far, until the result is known.
package sniff

import (
	"bytes"
	"strings"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Opening is what the first bytes of a stream show.
type Opening int

// The results of [Of].
const (
	Incomplete Opening = iota // more bytes are needed
	Unknown
	MQTT
	HTTP1
	HTTP2 // with prior knowledge (RFC 9113 section 3.4)
	TLS
)

// Of returns the protocol of a stream that starts with b.
func Of(b []byte) Opening {
	const handshake = 22 // RFC 8446 section 5.1
	switch {
	case len(b) == 0:
		return Incomplete
	case mqtt.BeginsConnect(b[0]):
		return MQTT
	case b[0] == handshake:
		return TLS
	case b[0] < 'A' || b[0] > 'Z': // HTTP begins with a method in capitals.
		return Unknown
	case bytes.HasPrefix(b, []byte("PRI ")):
		return HTTP2
	case len(b) < 4 && strings.HasPrefix("PRI ", string(b)):
		return Incomplete
	}
	return HTTP1
}

// Head finds the end of the head of an HTTP/1 request.
type Head struct {
	Max            int // Complete gives up beyond this many bytes
	searched       int
	hasRequestLine bool
}

// Complete reports whether b, the stream so far, has the whole head, or enough to show that the head is invalid or too long.
func (h *Head) Complete(b []byte) bool {
	if len(b) == 0 {
		return false
	}
	// Search only the new bytes, or a client that sends single bytes would cause quadratic work. "\n\r\n" may begin 2 bytes before them.
	from := max(h.searched-2, 0)
	h.searched = len(b)
	if !h.hasRequestLine {
		end := bytes.IndexByte(b[from:], '\n')
		badFirstByte := b[0] <= ' ' || b[0] >= 0x7f
		lacksVersion := end >= 0 && !bytes.Contains(b[:from+end], []byte(" HTTP/"))
		if badFirstByte || lacksVersion {
			return true
		}
		h.hasRequestLine = end >= 0
	}
	return len(b) > h.Max || bytes.Contains(b[from:], []byte("\n\r\n")) || bytes.Contains(b[from:], []byte("\n\n"))
}
