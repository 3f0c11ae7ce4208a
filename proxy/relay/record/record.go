package record

import (
	"crypto/fips140"
	"crypto/tls"
	"errors"
	"fmt"
)

const (
	// MaxPayload is the maximum payload of a record.
	MaxPayload = 1 << 14
	// Overhead is the maximum that [State.Seal] adds to the payload of each record. TLS 1.3 adds 7 bytes less.
	Overhead = HeaderLen + explicitLen + tagLen
	// MaxRecord is the length of the longest record that [State.Open] accepts.
	MaxRecord = HeaderLen + maxCiphertext
	// HeaderLen is the size of a record's type, version and length (RFC 8446 section 5.1).
	HeaderLen = 5

	tagLen        = 16
	maxCiphertext = 1<<14 + 256 // section 5.2
)

// Secrets are the result of a TLS 1.3 handshake.
type Secrets struct {
	Suite       uint16 // id of the cipher suite
	Read, Write []byte // traffic secrets: the client's and the server's for a server, the reverse for a client
}

// State is the record layer of one TLS connection. It must not be used concurrently.
//
// It may be copied by assignment, if only the copy is used afterwards.
type State struct {
	read, write half
	ciphers     *ciphers // nil after DropKeys
	partial     *partial // nil unless a record is incomplete

	suite            suite
	header           [HeaderLen - 1]byte // the first headerLen bytes of an incomplete record header
	headerLen        uint8
	ignoredRecords   uint8 // consecutive records without payload
	fault            fault // why reading has ended
	peerAlert        uint8 // when fault is faultPeer
	writeClosed      bool
	toleratesTickets bool

	// The parser's position in an incomplete handshake message:
	messageHeaderRead uint8  // bytes received of its header
	messageType       uint8  // valid if messageHeaderRead > 0
	messageBodyLeft   uint16 // bytes after the header that were not received
}

var errFIPS = errors.New("record: AES-GCM with own nonces is refused by fips140=only; leave the connection to crypto/tls")

func errNotSupported(id uint16) error {
	return fmt.Errorf("record: cipher suite %s is not supported; leave the connection to crypto/tls", tls.CipherSuiteName(id))
}

// New returns the State of a TLS 1.3 connection that has neither received nor sent a record under its secrets. The
// secrets are copied.
func New(secrets Secrets) (*State, error) {
	suite, ok := suite13(secrets.Suite)
	if !ok {
		return nil, errNotSupported(secrets.Suite)
	}
	if fips140.Enforced() {
		return nil, errFIPS
	}
	s := &State{suite: suite, write: half{limit: MaxPayload}}
	if n := suite.secretLen(); len(secrets.Read) != n || len(secrets.Write) != n {
		return nil, fmt.Errorf("record: traffic secrets of %d and %d bytes, want %d for %s",
			len(secrets.Read), len(secrets.Write), n, tls.CipherSuiteName(secrets.Suite))
	}
	s.read.setSecret(s.suite, secrets.Read)
	s.write.setSecret(s.suite, secrets.Write)
	return s, nil
}

// LimitPayload makes [State.Seal] put at most n bytes of payload into a record. n must be between 1 and [MaxPayload].
func (s *State) LimitPayload(n int) {
	s.write.limit = uint16(n)
}

// SkipWritten advances the write sequence number past the records, such as session tickets, that crypto/tls has already encrypted with the
// write secret. It returns their number. written is the latest output of crypto/tls, and may include records of the handshake.
//
// crypto/tls does not reveal its sequence number, so SkipWritten tries to decrypt the last record with the first few numbers. It returns 0
// if none fits or the record is incomplete. In that case s may be used only if [EndsInHandshake] or other evidence proves that nothing
// was written. Otherwise nonces could repeat.
func (s *State) SkipWritten(written []byte) int {
	var record []byte
	for len(written) >= HeaderLen {
		n := HeaderLen + BodyLen(written)
		if len(written) < n {
			break
		}
		record, written = written[:n], written[n:]
	}
	if len(record) == 0 || len(written) > 0 {
		return 0
	}
	p, scratch := s.writeCipher(), make([]byte, 0, len(record))
	const maxTrials = 9
	for s.write.seq = range uint64(maxTrials) {
		if _, err := p.open(scratch, &s.write, record); err == nil {
			s.write.seq++
			return int(s.write.seq)
		}
	}
	s.write.seq = 0
	return 0
}

// EndsInHandshake reports whether the last record of written, as [State.SkipWritten] finds it, is encrypted with the
// handshake secret. TLS 1.3 never returns to that secret, so this proves that no record, such as a ticket, has been
// written under the traffic secret.
func EndsInHandshake(suiteID uint16, handshakeSecret, written []byte) bool {
	suite, ok := suite13(suiteID)
	if !ok || fips140.Enforced() {
		return false
	}
	s := State{suite: suite} // New would also derive the keys for reading.
	s.write.setSecret(suite, handshakeSecret)
	return s.SkipWritten(written) > 0
}

// ContinueClient takes over a TLS 1.3 client's connection, after crypto/tls has received and sent the given numbers of records under the
// secrets of s. As a check, it decrypts last, the most recently received record, and reports whether that yields application data. If not,
// s must not be used. Session tickets that arrive later are ignored.
func (s *State) ContinueClient(received, sent uint64, last []byte) bool {
	s.read.seq, s.write.seq, s.toleratesTickets = received-1, sent, true // Decrypting last advances read.seq to received.
	payload, _ := s.open(nil, last)
	return len(payload) > 0
}

// Partial reports whether a record was received in part. An EOF at that point means truncation.
func (s *State) Partial() bool {
	return s.headerLen > 0 || s.partial != nil
}

// DropKeys saves most of a State's memory by freeing the ciphers. The secrets stay, and the next record derives the ciphers again.
func (s *State) DropKeys() {
	s.ciphers = nil
}
