package relay

import (
	"crypto/tls"
	"io"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// laterSwitch is for a TLS 1.3 connection to an endpoint. Session tickets follow the handshake, and only crypto/tls can
// store them. So it handles the records until the first payload, such as the endpoint's CONNACK.
type laterSwitch struct {
	secrets record.Secrets
	sent    uint64 // records since the handshake
	last    []byte // the record that was received last
	tries   int
}

// maxTries limits the attempts to switch. None can succeed if the endpoint has changed its keys.
const maxTries = 8

// switchLater returns what the connection needs for a later switch, or nil if crypto/tls has to keep the records.
func (s *secrets) switchLater(state tls.ConnectionState, t *transcript) *transcript {
	if !record.EndsInHandshake(state.CipherSuite, s.handshake, t.written) {
		return nil // Counting the sent records from zero could repeat a nonce.
	}
	return &transcript{later: &laterSwitch{
		secrets: record.Secrets{Suite: state.CipherSuite, Read: s.server, Write: s.client},
	}}
}

// received stores bytes of a record. first is set for those that begin it.
func (l *laterSwitch) received(b []byte, first bool) {
	if l == nil {
		return
	}
	if first {
		l.last = l.last[:0]
	}
	l.last = append(l.last, b...)
}

// switchRecords returns the record layer that replaces c's tls.Conn, or nil. If it does, the tls.Conn must not be used any more,
// except to read the payload that it has decrypted already.
func (c *Conn) switchRecords() *record.State {
	t := c.handshake
	if t == nil || t.have > 0 || t.left > 0 || t.protected == 0 { // inside a record, or before the first
		return nil
	}
	rec, err := record.New(t.later.secrets)
	if err == nil && rec.ContinueClient(uint64(t.protected), t.later.sent, t.later.last) {
		c.handshake = nil
		return rec
	}
	if t.later.tries++; err != nil || t.later.tries == maxTries {
		c.handshake = nil // crypto/tls keeps the records
	}
	return nil
}

// switchRecords returns e with the record layer that replaces its tls.Conn, if that has received payload. c belongs to a relay
// from then on.
func (e end) switchRecords() end {
	if e.tls == nil {
		return e
	}
	c := e.conn
	rec := c.switchRecords()
	if rec == nil {
		return e
	}
	unread := c.unread
	c.unread, c.relayed = nil, true // reads end with errNoData
	plain, err := io.ReadAll(e.tls)
	if c.unread = unread; err == errNoData {
		err = nil
	}
	return end{conn: c, ours: &TLS{Conn: c, rec: rec, plain: plain, err: err}}
}

func countRecords(b []byte) (n uint64) {
	for len(b) >= record.HeaderLen {
		b = b[min(len(b), record.HeaderLen+record.BodyLen(b)):]
		n++
	}
	return n
}
