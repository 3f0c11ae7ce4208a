package relay

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// A client can ask for small TLS records (max_fragment_length or record_size_limit), but crypto/tls ignores those extensions. This file
// therefore fragments the handshake that mqedge sends as a server.

type fragmentState struct {
	maxSize        int           // the record size that the client asked for; 0 before the first write
	records        *record.State // re-encrypts the handshake records of TLS 1.3; nil until needed
	cipherSpecSent bool
	done           bool // all further records pass unchanged
}

// fragment returns the records to send instead of b, the complete records that crypto/tls has written.
func (t *tlsObserver) fragment(b []byte) []byte {
	d := &t.fragments
	if d.maxSize == 0 {
		d.maxSize = record.MaxPayload
		if t.receivedHello.acceptsFragments() {
			d.maxSize = t.receivedHello.askedSize() // the maximum if no hello has arrived
		}
		d.done = d.maxSize == record.MaxPayload
	}
	if handshakeOver := t.pendingSwitch != nil; handshakeOver || d.done {
		return b
	}
	var out []byte
	for len(b) >= record.HeaderLen && !d.done {
		n := min(len(b), record.HeaderLen+record.BodyLen(b))
		out = t.fragmentRecord(out, b[:n])
		b = b[n:]
	}
	return append(out, b...)
}

func (t *tlsObserver) fragmentRecord(out, b []byte) []byte {
	d := &t.fragments
	switch typ := b[0]; {
	case typ == typeHandshake && !d.cipherSpecSent: // in clear text
		for piece := range slices.Chunk(b[record.HeaderLen:], d.maxSize) {
			out = append(out, typ, b[1], b[2], byte(len(piece)>>8), byte(len(piece)))
			out = append(out, piece...)
		}
		return out
	case typ == typeChangeCipherSpec:
		d.cipherSpecSent = true
	case typ == typeApplicationData:
		if d.records == nil {
			d.records = t.secrets.handshakeRecords(t.sentHello.suite())
		}
		if d.records != nil {
			d.records.LimitPayload(d.maxSize - 1) // the encrypted content type byte counts towards the limit
			if divided, ok := d.records.Divide(out, b); ok {
				return divided
			}
		}
		d.done = true // The handshake secret is unknown, or no longer in use.
	}
	return append(out, b...)
}
