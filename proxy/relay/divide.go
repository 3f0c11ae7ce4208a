package relay

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// divider puts the messages of a server's handshake into records that are no larger than the client asked for. crypto/tls
// makes them as large as the messages.
type divider struct {
	size    int           // that the client asked for; 0 before anything is sent
	sealed  *record.State // for the encrypted messages of TLS 1.3; nil before the first
	changed bool          // change_cipher_spec was sent
	done    bool          // what follows stays as it is
}

// divide returns what to send instead of b, which is complete records of the handshake.
func (t *transcript) divide(b []byte) []byte {
	d := &t.divider
	if d.size == 0 {
		d.size = record.MaxPayload
		if t.received.joinsMessages() {
			d.size = t.received.askedSize() // a client sends before it has received anything, so it divides nothing
		}
		d.done = d.size == record.MaxPayload
	}
	if t.later != nil || d.done {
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
	case typ == typeHandshake && !d.changed: // in clear text
		for piece := range slices.Chunk(b[len(t.header):], d.size) {
			out = append(out, typ, b[1], b[2], byte(len(piece)>>8), byte(len(piece)))
			out = append(out, piece...)
		}
		return out
	case typ == typeChangeCipherSpec:
		d.changed = true
	case typ == typeApplicationData:
		if d.sealed == nil {
			d.sealed = t.secrets.ofHandshake(t.sent.suite())
		}
		if d.sealed != nil {
			d.sealed.LimitPayload(d.size - 1) // the encrypted type counts as well
			if divided, ok := d.sealed.Divide(out, b); ok {
				return divided
			}
		}
		d.done = true
	}
	return append(out, b...)
}
