package relay

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"slices"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// secrets collects the secrets of a connection during its handshake. crypto/tls gives them only to Config.KeyLogWriter.
// They leave this process only in an upgrade, except for the master secret, which every encrypted session ticket contains.
type secrets struct {
	handshake      []byte // secret of TLS 1.3 with which this side encrypts its handshake
	client, server []byte // traffic secrets of TLS 1.3
	master         []byte // of TLS 1.2
	toEndpoint     bool   // This side is the client.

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
	if s.toEndpoint {
		ownHandshake = "CLIENT_HANDSHAKE_TRAFFIC_SECRET"
	}
	switch string(label) {
	case ownHandshake:
		s.handshake, _ = hex.AppendDecode(nil, secret)
	case "CLIENT_TRAFFIC_SECRET_0":
		s.client, _ = hex.AppendDecode(nil, secret)
	case "SERVER_TRAFFIC_SECRET_0":
		s.server, _ = hex.AppendDecode(nil, secret)
	case "CLIENT_RANDOM":
		s.master, _ = hex.AppendDecode(nil, secret)
	}
	return len(line), nil
}

// ofHandshake returns the record layer of this side's encrypted messages, or nil if there is none.
func (s *secrets) ofHandshake(suite uint16) *record.State {
	if s == nil {
		return nil
	}
	rec, err := record.New(record.Secrets{Suite: suite, Read: s.handshake, Write: s.handshake})
	if err != nil {
		return nil
	}
	return rec
}

// switchRecords returns the record layer of a connection after its handshake, or nil if crypto/tls has to keep the records.
func (s *secrets) switchRecords(state tls.ConnectionState, t *transcript, client bool) *record.State {
	if state.Version == tls.VersionTLS13 {
		rec, err := record.New(record.Secrets{Suite: state.CipherSuite, Read: s.client, Write: s.server})
		if err != nil {
			return nil
		}
		sequenceKnown := rec.SkipWritten(t.written) > 0 || record.EndsInHandshake(state.CipherSuite, s.handshake, t.written)
		if !sequenceKnown {
			return nil // A guess could repeat a nonce.
		}
		return rec
	}
	if state.Version != tls.VersionTLS12 {
		return nil
	}
	ofClient, ofServer := t.received, t.sent
	if client {
		ofClient, ofServer = ofServer, ofClient
	}
	rec, err := record.New12(record.Secrets12{
		Suite: state.CipherSuite, Master: s.master, ClientRandom: ofClient.random(), ServerRandom: ofServer.random(), Client: client,
	})
	if err != nil || rec.SkipWritten(t.written) != 1 { // our own Finished, which proves that the keys are right
		return nil
	}
	rec.SkipRead(t.protected)
	return rec
}

// transcript collects what package record needs of the bytes of a handshake. It gives crypto/tls at most one record at a
// time, so that crypto/tls holds no bytes that follow the handshake.
type transcript struct {
	header [record.HeaderLen]byte
	have   int // bytes of the header that were read
	left   int // bytes of the record that were not

	sent, received hello
	written        []byte       // The record that was sent last.
	protected      int          // records received since change_cipher_spec, or since the handshake if later is set
	later          *laterSwitch // nil during the handshake

	hooks   *hooks   // The hooks are nil if this side is the client.
	secrets *secrets // nil if they are not collected
	divider divider
}

const (
	typeChangeCipherSpec = 20 // RFC 8446 section 5.1
	typeHandshake        = 22
	typeApplicationData  = 23
)

// readRecord receives what there is, and returns at most one record of it.
func (c *Conn) readRecord(p []byte) (int, error) {
	if len(c.unread) == 0 {
		b, err := c.ahead()
		if err != nil {
			return 0, err
		}
		c.unread = slices.Clone(b)
	}
	n := c.handshake.read(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// read copies the next bytes of a record from b to p, and returns how many.
func (t *transcript) read(p, b []byte) int {
	if t.left == 0 {
		if t.have == len(t.header) {
			t.have = 0 // the previous record was empty
		}
		n := copy(p, b[:min(len(b), len(t.header)-t.have)])
		t.later.received(p[:n], t.have == 0)
		t.have += copy(t.header[t.have:], b[:n])
		if t.have == len(t.header) {
			t.left = record.BodyLen(t.header[:])
			if t.protected++; t.header[0] == typeChangeCipherSpec {
				t.protected = 0
			}
		}
		return n
	}
	n := copy(p, b[:min(len(b), t.left)])
	t.later.received(p[:n], false)
	if t.header[0] == typeHandshake {
		t.received.add(p[:n])
	}
	if t.left -= n; t.left == 0 {
		t.have = 0
	}
	return n
}

// wrote notes what crypto/tls sends, which is complete records.
func (t *transcript) wrote(b []byte) {
	if t.later != nil {
		t.later.sent += countRecords(b)
		return
	}
	if t.sent == nil && len(b) > len(t.header) {
		t.sent.add(b[len(t.header):])
	}
	t.written = append(t.written[:0], b[startOfLastRecord(b):]...)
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
