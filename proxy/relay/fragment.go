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
func (t *tlsInterceptor) fragment(b []byte) []byte {
	state := &t.fragments
	if state.maxSize == 0 {
		state.maxSize = record.MaxPayload
		if t.receivedHello.acceptsFragments() {
			state.maxSize = t.receivedHello.askedSize()
		}
		state.done = state.maxSize == record.MaxPayload
	}
	handshakeOver := t.pendingSwitch != nil // It is set only after the handshake.
	if handshakeOver || state.done {
		return b
	}
	var out []byte
	for len(b) >= record.HeaderLen && !state.done {
		n := min(len(b), record.HeaderLen+record.BodyLen(b))
		out = t.fragmentRecord(out, b[:n])
		b = b[n:]
	}
	return append(out, b...)
}

// fragmentRecord appends the record b to out, in pieces if it belongs to the handshake.
func (t *tlsInterceptor) fragmentRecord(out, b []byte) []byte {
	state := &t.fragments
	switch typ := b[0]; {
	case typ == typeHandshake && !state.cipherSpecSent: // in clear text
		for piece := range slices.Chunk(b[record.HeaderLen:], state.maxSize) {
			out = append(out, typ, b[1], b[2], byte(len(piece)>>8), byte(len(piece)))
			out = append(out, piece...)
		}
		return out
	case typ == typeChangeCipherSpec:
		state.cipherSpecSent = true
	case typ == typeApplicationData: // also the outer type of TLS 1.3's encrypted handshake
		if state.records == nil {
			state.records = t.secrets.handshakeRecords(t.sentHello.suite())
		}
		if state.records != nil {
			state.records.LimitPayload(state.maxSize - 1) // the encrypted content type byte counts towards the limit
			if pieces, ok := state.records.Divide(out, b); ok {
				return pieces
			}
		}
		state.done = true // The handshake secret is unknown, or no longer in use.
	}
	return append(out, b...)
}
