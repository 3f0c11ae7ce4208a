package relay

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"slices"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// After a TLS handshake, package record takes the encryption over from crypto/tls (the "switch"). This file collects the keys and
// sequence numbers that it needs, which crypto/tls does not expose.

// secrets is the tls.Config.KeyLogWriter of one connection, and collects its secrets. They are passed on only to the next mqedge process in
// an upgrade. The master secret is also stored in encrypted session tickets.
type secrets struct {
	ownHandshake   []byte // the TLS 1.3 secret with which this side encrypts its handshake
	client, server []byte // the TLS 1.3 traffic secrets
	master         []byte // the TLS 1.2 master secret
	isClient       bool   // This side is the client.

	offered *tls.SessionState // The session that may be resumed, if any.
}

// Write receives one line of the key log: a label, the client's random, the secret.
func (s *secrets) Write(line []byte) (int, error) {
	label, rest, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
	_, secret, isComplete := bytes.Cut(rest, []byte(" "))
	if !isComplete {
		return len(line), nil
	}
	ownHandshake := "SERVER_HANDSHAKE_TRAFFIC_SECRET"
	if s.isClient {
		ownHandshake = "CLIENT_HANDSHAKE_TRAFFIC_SECRET"
	}
	switch string(label) {
	case ownHandshake:
		s.ownHandshake, _ = hex.AppendDecode(nil, secret)
	case "CLIENT_TRAFFIC_SECRET_0":
		s.client, _ = hex.AppendDecode(nil, secret)
	case "SERVER_TRAFFIC_SECRET_0":
		s.server, _ = hex.AppendDecode(nil, secret)
	case "CLIENT_RANDOM":
		s.master, _ = hex.AppendDecode(nil, secret)
	}
	return len(line), nil
}

// handshakeRecords returns a record layer that decrypts and re-encrypts this side's TLS 1.3 handshake, to split it for a client that needs
// small records. It returns nil if the secret is unknown.
func (s *secrets) handshakeRecords(suite uint16) *record.State {
	if s == nil {
		return nil
	}
	rec, err := record.New(record.Secrets{Suite: suite, Read: s.ownHandshake, Write: s.ownHandshake})
	if err != nil {
		return nil
	}
	return rec
}

const asClient, asServer = true, false // values for isClient

// newRecordLayer returns the replacement for crypto/tls, or nil if crypto/tls must go on. For TLS 1.3 to an endpoint, see deferSwitch.
func (s *secrets) newRecordLayer(state tls.ConnectionState, t *tlsInterceptor, isClient bool) *record.State {
	if state.Version == tls.VersionTLS13 {
		rec, err := record.New(record.Secrets{Suite: state.CipherSuite, Read: s.client, Write: s.server})
		if err != nil {
			return nil
		}
		// Session tickets may have used the traffic key. Either SkipWritten counts them by trial decryption, or EndsInHandshake proves that
		// there are none.
		recordsSent := rec.SkipWritten(t.lastSentRecord)
		sequenceKnown := recordsSent > 0 || record.EndsInHandshake(state.CipherSuite, s.ownHandshake, t.lastSentRecord)
		if !sequenceKnown {
			return nil // A wrong sequence number could repeat a nonce.
		}
		return rec
	}
	if state.Version != tls.VersionTLS12 {
		return nil
	}
	clientHello, serverHello := t.receivedHello, t.sentHello
	if isClient {
		clientHello, serverHello = serverHello, clientHello
	}
	rec, err := record.New12(record.Secrets12{
		Suite: state.CipherSuite, Master: s.master, ClientRandom: clientHello.random(), ServerRandom: serverHello.random(), Client: isClient,
	})
	if err != nil || rec.SkipWritten(t.lastSentRecord) != 1 { // Decrypting this side's Finished proves that the keys are right.
		return nil
	}
	rec.SkipRead(t.encryptedRecords)
	return rec
}

// tlsInterceptor sees the bytes of a handshake, and keeps what package record needs. It gives crypto/tls at most one record at a
// time, so that crypto/tls holds no bytes that follow the handshake.
type tlsInterceptor struct {
	header     [record.HeaderLen]byte
	headerRead int // bytes of the current record's header
	bodyLeft   int // unread bytes of the current record

	sentHello, receivedHello hello
	lastSentRecord           []byte
	encryptedRecords         int             // received since change_cipher_spec, or since the handshake if pendingSwitch is set
	pendingSwitch            *deferredSwitch // nil unless the switch waits for an endpoint's TLS 1.3 session tickets

	hooks     *handshakeHooks // nil if this side is the client
	secrets   *secrets        // nil if they are not collected
	fragments fragmentState
}

const (
	typeChangeCipherSpec = 20 // RFC 8446 section 5.1
	typeHandshake        = 22
	typeApplicationData  = 23
)

// readRecord is Read for crypto/tls while c has a tlsInterceptor. It never reads past the end of the current record.
func (c *Conn) readRecord(p []byte) (int, error) {
	if len(c.unread) == 0 {
		b, err := c.readChunk()
		if err != nil {
			return 0, err
		}
		c.unread = slices.Clone(b)
	}
	n := c.interceptor.read(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// read copies the next bytes of a record from b to p, and returns how many.
func (t *tlsInterceptor) read(p, b []byte) int {
	if t.bodyLeft == 0 {
		if t.headerRead == len(t.header) {
			t.headerRead = 0 // the previous record was empty
		}
		n := copy(p, b[:min(len(b), len(t.header)-t.headerRead)])
		beginsRecord := t.headerRead == 0
		t.pendingSwitch.collect(p[:n], beginsRecord)
		t.headerRead += copy(t.header[t.headerRead:], b[:n])
		if t.headerRead == len(t.header) {
			t.bodyLeft = record.BodyLen(t.header[:])
			if t.encryptedRecords++; t.header[0] == typeChangeCipherSpec {
				t.encryptedRecords = 0
			}
		}
		return n
	}
	n := copy(p, b[:min(len(b), t.bodyLeft)])
	const beginsRecord = false
	t.pendingSwitch.collect(p[:n], beginsRecord)
	if t.header[0] == typeHandshake {
		t.receivedHello.add(p[:n])
	}
	if t.bodyLeft -= n; t.bodyLeft == 0 {
		t.headerRead = 0
	}
	return n
}

// wrote observes what crypto/tls sends. b consists of complete records.
func (t *tlsInterceptor) wrote(b []byte) {
	if t.pendingSwitch != nil {
		t.pendingSwitch.sent += countRecords(b)
		return
	}
	if t.sentHello == nil && len(b) > len(t.header) {
		t.sentHello.add(b[len(t.header):])
	}
	t.lastSentRecord = append(t.lastSentRecord[:0], b[startOfLastRecord(b):]...)
}

// startOfLastRecord returns where the last of the records in b begins. That record may be incomplete.
func startOfLastRecord(b []byte) (start int) {
	for len(b)-start >= record.HeaderLen {
		next := start + record.HeaderLen + record.BodyLen(b[start:])
		if next >= len(b) {
			break
		}
		start = next
	}
	return start
}
