package relay

import (
	"crypto/tls"
	"slices"
)

// delayedTicket is the session ticket of a TLS 1.3 client while it is held back. crypto/tls sends it in the handshake, but
// OpenSSL reads it only with what comes after. A device that sends a message and closes without reading anything would
// leave it unread. Its kernel then resets the connection, and discards what it has not sent yet.
type delayedTicket struct {
	next   bool   // the next write ends with the ticket
	record []byte // not sent yet
}

// DelayTicket makes [Relay.Handshake] hold back the session ticket of TLS 1.3 until the first write after it, which must
// come before [Relay.Add]. It has no effect in the portable implementation.
func (c *Conn) DelayTicket() {
	if c.tcp == nil {
		c.ticket = new(delayedTicket)
	}
}

// expect says that crypto/tls has made a ticket for this version of TLS, and is about to write it.
func (t *delayedTicket) expect(version uint16) {
	if t != nil {
		t.next = version == tls.VersionTLS13
	}
}

// pass returns what to send instead of b, which is complete records.
func (t *delayedTicket) pass(b []byte) []byte {
	switch {
	case t == nil:
	case t.next:
		last := startOfLastRecord(b)
		t.next, t.record = false, slices.Clone(b[last:])
		return b[:last]
	case t.record != nil:
		b = append(t.record, b...)
		t.record = nil
	}
	return b
}
