package relay

import (
	"crypto/tls"
	"io"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// crypto/tls performs every TLS handshake. Afterwards the relay switches most connections to package record, which encrypts and decrypts
// the TLS records from then on.
//
// This file defers that switch for a TLS 1.3 connection to an endpoint. The endpoint sends its session tickets after the handshake, and
// only crypto/tls can store them. So the switch waits for the first payload, such as the endpoint's CONNACK.

// deferredSwitch collects what package record will need in order to continue where crypto/tls stops.
type deferredSwitch struct {
	secrets            record.Secrets
	sent               uint64 // the number of records sent since the handshake
	lastReceivedRecord []byte // decrypted again to verify the keys and the sequence number
	attempts           int
}

// maxSwitchAttempts limits the attempts to switch. None can succeed if the endpoint has changed its keys.
const maxSwitchAttempts = 8

// deferSwitch returns a new interceptor for the records after the handshake, or nil if the connection has to stay with crypto/tls.
func (s *secrets) deferSwitch(state tls.ConnectionState, t *tlsInterceptor) *tlsInterceptor {
	lastSentWithHandshakeKey := record.EndsInHandshake(state.CipherSuite, s.ownHandshake, t.lastSentRecord)
	if !lastSentWithHandshakeKey {
		return nil // crypto/tls may already have sent records with the traffic key. Counting from zero would then repeat a nonce.
	}
	return &tlsInterceptor{pendingSwitch: &deferredSwitch{
		secrets: record.Secrets{Suite: state.CipherSuite, Read: s.server, Write: s.client},
	}}
}

// collect saves the bytes of the latest record. d may be nil.
func (d *deferredSwitch) collect(b []byte, beginsRecord bool) {
	if d == nil {
		return
	}
	if beginsRecord {
		d.lastReceivedRecord = d.lastReceivedRecord[:0]
	}
	d.lastReceivedRecord = append(d.lastReceivedRecord, b...)
}

// tryDeferredSwitch returns the record layer that replaces c's tls.Conn, or nil if that is not possible now. After a switch, the tls.Conn
// must not be used any more, except to read the payload that it has decrypted already.
func (c *Conn) tryDeferredSwitch() *record.State {
	t := c.interceptor
	if t == nil || t.headerRead > 0 || t.bodyLeft > 0 || t.encryptedRecords == 0 { // inside a record, or before the first
		return nil
	}
	rec, err := record.New(t.pendingSwitch.secrets)
	if err == nil && rec.ContinueClient(uint64(t.encryptedRecords), t.pendingSwitch.sent, t.pendingSwitch.lastReceivedRecord) {
		c.interceptor = nil
		return rec
	}
	if t.pendingSwitch.attempts++; err != nil || t.pendingSwitch.attempts == maxSwitchAttempts {
		c.interceptor = nil // Give up: the connection stays with crypto/tls.
	}
	return nil
}

// trySwitchToOwnTLS replaces the tls.Conn with package record if that is possible now. After that, only the relay may read the connection.
func (layers connLayers) trySwitchToOwnTLS() connLayers {
	if layers.stdTLS == nil {
		return layers
	}
	c := layers.conn
	rec := c.tryDeferredSwitch()
	if rec == nil {
		return layers
	}
	unread := c.unread
	c.relayed = true // From now on, c.Read returns errNoData instead of reading the socket.
	c.unread = nil   // So ReadAll gets only what crypto/tls has buffered.
	plain, err := io.ReadAll(layers.stdTLS)
	if c.unread = unread; err == errNoData {
		err = nil
	}
	return connLayers{conn: c, ownTLS: &TLS{Conn: c, rec: rec, plain: plain, err: err}}
}

func countRecords(b []byte) (n uint64) {
	for len(b) >= record.HeaderLen {
		b = b[min(len(b), record.HeaderLen+record.BodyLen(b)):]
		n++
	}
	return n
}
