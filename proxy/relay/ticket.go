package relay

import (
	"crypto/tls"
	"slices"
)

// delayedTicket holds back the session ticket for a TLS 1.3 client. crypto/tls sends the ticket in the handshake, but OpenSSL reads it only
// together with later data. A device that sends a message and closes without reading would leave the ticket unread. Its kernel would then
// reset the connection, and discard what it has not sent yet.
type delayedTicket struct {
	expected bool   // the next write ends with the ticket
	record   []byte // the ticket's TLS record, while it is held back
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
		t.expected = version == tls.VersionTLS13
	}
}

// filter returns what to send instead of the complete records in b. It cuts the ticket off one write, and puts it in front of the next.
func (t *delayedTicket) filter(b []byte) []byte {
	switch {
	case t == nil:
	case t.expected:
		last := startOfLastRecord(b)
		t.expected, t.record = false, slices.Clone(b[last:])
		return b[:last]
	case t.record != nil:
		b = append(t.record, b...)
		t.record = nil
	}
	return b
}
