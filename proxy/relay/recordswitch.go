package relay

import (
	"crypto/tls"
	"io"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// laterSwitch is the state of a TLS 1.3 connection to an endpoint until the record switch, at which package record takes over from
// crypto/tls. Session tickets follow the handshake, and only crypto/tls can store them. So the switch waits for the first payload, such as
// the endpoint's CONNACK.
type laterSwitch struct {
	secrets            record.Secrets
	sent               uint64 // the number of records sent since the handshake
	lastReceivedRecord []byte
	tries              int
}

// maxTries limits the attempts to switch. None can succeed if the endpoint has changed its keys.
const maxTries = 8

// switchLater returns what the connection needs for a later switch, or nil if crypto/tls has to keep the records.
func (s *secrets) switchLater(state tls.ConnectionState, t *transcript) *transcript {
	if !record.EndsInHandshake(state.CipherSuite, s.handshake, t.lastSentRecord) {
		return nil // Counting the sent records from zero could repeat a nonce.
	}
	return &transcript{later: &laterSwitch{
		secrets: record.Secrets{Suite: state.CipherSuite, Read: s.server, Write: s.client},
	}}
}

// received collects the bytes of the latest record. l may be nil.
func (l *laterSwitch) received(b []byte, beginsRecord bool) {
	if l == nil {
		return
	}
	if beginsRecord {
		l.lastReceivedRecord = l.lastReceivedRecord[:0]
	}
	l.lastReceivedRecord = append(l.lastReceivedRecord, b...)
}

// switchRecords returns the record layer that replaces c's tls.Conn, or nil if the switch is not possible now. After a switch, the tls.Conn
// must not be used any more, except to read the payload that it has decrypted already.
func (c *Conn) switchRecords() *record.State {
	t := c.handshake
	if t == nil || t.headerRead > 0 || t.bodyLeft > 0 || t.encryptedRecords == 0 { // inside a record, or before the first
		return nil
	}
	rec, err := record.New(t.later.secrets)
	if err == nil && rec.ContinueClient(uint64(t.encryptedRecords), t.later.sent, t.later.lastReceivedRecord) {
		c.handshake = nil
		return rec
	}
	if t.later.tries++; err != nil || t.later.tries == maxTries {
		c.handshake = nil // crypto/tls keeps the records
	}
	return nil
}

// switchRecords returns e with its tls.Conn replaced by package record if that is possible now, and otherwise unchanged. After a switch,
// only the relay may read e.conn.
func (e end) switchRecords() end {
	if e.std == nil {
		return e
	}
	c := e.conn
	rec := c.switchRecords()
	if rec == nil {
		return e
	}
	unread := c.unread
	c.unread, c.relayed = nil, true // ReadAll gets only what crypto/tls has buffered, and then errNoData.
	plain, err := io.ReadAll(e.std)
	if c.unread = unread; err == errNoData {
		err = nil
	}
	return end{conn: c, switched: &TLS{Conn: c, rec: rec, plain: plain, err: err}}
}

func countRecords(b []byte) (n uint64) {
	for len(b) >= record.HeaderLen {
		b = b[min(len(b), record.HeaderLen+record.BodyLen(b)):]
		n++
	}
	return n
}
