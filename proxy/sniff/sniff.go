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

// Of returns what a stream that starts with b speaks.
func Of(b []byte) Opening {
	const handshake = 22 // RFC 8446 section 5.1
	switch {
	case len(b) == 0:
		return Incomplete
	case mqtt.BeginsConnect(b[0]):
		return MQTT
	case b[0] == handshake:
		return TLS
	case b[0] < 'A' || b[0] > 'Z':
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
	Max      int // no more bytes than this are awaited
	searched int
	started  bool // the request line is complete
}

// Complete reports whether b, the stream so far, has the whole head, or enough to show that it is no valid one.
func (h *Head) Complete(b []byte) bool {
	if len(b) == 0 {
		return false
	}
	from := max(h.searched-2, 0) // so that a client that sends single bytes does not cause quadratic work
	h.searched = len(b)
	if !h.started {
		end := bytes.IndexByte(b[from:], '\n')
		if b[0] <= ' ' || b[0] >= 0x7f || end >= 0 && !bytes.Contains(b[:from+end], []byte(" HTTP/")) {
			return true
		}
		h.started = end >= 0
	}
	return len(b) > h.Max || bytes.Contains(b[from:], []byte("\n\r\n")) || bytes.Contains(b[from:], []byte("\n\n"))
}
