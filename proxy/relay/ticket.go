package relay

import (
	"crypto/tls"
	"slices"
)

// delayedTicket holds back a TLS 1.3 session ticket until there is data to send with it.
//
// crypto/tls sends the ticket at the end of the handshake, but OpenSSL reads it only when the application reads. Some devices send a
// message and close without reading. With an unread ticket, the device's kernel would reset the connection and drop its unsent bytes.
type delayedTicket struct {
	expected bool   // the next write ends with the ticket
	record   []byte // the ticket's TLS record, while it is held back
}

// DelayTicket makes [Relay.Handshake] hold back the TLS 1.3 session ticket until the first write after the handshake. That write must come
// before [Relay.Add]. DelayTicket has no effect on a connection outside an event loop.
func (c *Conn) DelayTicket() {
	if c.inLoop() {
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
