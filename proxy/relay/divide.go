package relay

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// divider fragments the TLS handshake that mqedge sends as a server, for a client that has asked for small records (max_fragment_length or
// record_size_limit). crypto/tls ignores those extensions, and makes records as large as the messages.
type divider struct {
	maxSize        int           // the record size that the client asked for; 0 before the first write
	records        *record.State // re-encrypts the handshake records of TLS 1.3; nil until needed
	cipherSpecSent bool
	done           bool // all further records pass unchanged
}

// divide returns the records to send instead of b, the complete records that crypto/tls has written.
func (t *transcript) divide(b []byte) []byte {
	d := &t.divider
	if d.maxSize == 0 {
		d.maxSize = record.MaxPayload
		if t.received.acceptsFragments() {
			d.maxSize = t.received.askedSize() // As a TLS client, mqedge has received nothing yet, and gets the maximum.
		}
		d.done = d.maxSize == record.MaxPayload
	}
	if t.pendingSwitch != nil || d.done {
		return b
	}
	var out []byte
	for len(b) >= record.HeaderLen && !d.done {
		n := min(len(b), record.HeaderLen+record.BodyLen(b))
		out = t.divideRecord(out, b[:n])
		b = b[n:]
	}
	return append(out, b...)
}

func (t *transcript) divideRecord(out, b []byte) []byte {
	d := &t.divider
	switch typ := b[0]; {
	case typ == typeHandshake && !d.cipherSpecSent: // in clear text
		for piece := range slices.Chunk(b[len(t.header):], d.maxSize) {
			out = append(out, typ, b[1], b[2], byte(len(piece)>>8), byte(len(piece)))
			out = append(out, piece...)
		}
		return out
	case typ == typeChangeCipherSpec:
		d.cipherSpecSent = true
	case typ == typeApplicationData:
		if d.records == nil {
			d.records = t.secrets.handshakeRecords(t.sent.suite())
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
