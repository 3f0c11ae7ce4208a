package record

import (
	"crypto/fips140"
	"errors"
	"slices"
)

// Saved is a copy of a TLS connection's [State], with which the next process continues the connection after an upgrade of mqedge. It
// contains secrets. The other process may be another version, so fields are never renamed or removed. Some therefore differ in name
// from State's.
type Saved struct {
	TLS12       bool  // otherwise it is TLS 1.3
	Cipher      uint8 // aes128, aes256 or chacha20
	Read, Write SavedKey
	MaxPayload  uint16 // the limit for sent records
	Mute        bool   // nothing more may be sent
	Tickets     bool   // the peer may send session tickets

	Record  []byte // what was received of an incomplete record
	Useless uint8  // consecutive records without payload
	Fault   uint8  // why reading has ended; 0 while it has not
	Alert   uint8  // the code of the peer's fatal alert

	// The parser's position in an incomplete handshake message:
	Message        uint8  // bytes received of its header
	MessageType    uint8  // if Message > 0
	MessageMissing uint16 // bytes after the header that were not received
}

// SavedKey is the encryption state of one direction.
type SavedKey struct {
	Secret   []byte // the traffic secret; in TLS 1.2 the key
	IV       []byte // the base of the nonces; TLS 1.2 with AES-GCM uses only the first four bytes
	Sequence uint64 // the next record's sequence number
}

// Save returns a copy of s. At most one of s and the State that is restored from it may be used afterwards, because
// nonces would repeat.
func (s *State) Save() Saved {
	v := Saved{
		TLS12: s.suite.tls12, Cipher: s.suite.algorithm, Read: s.read.save(s.suite), Write: s.write.save(s.suite),
		MaxPayload: s.write.limit, Mute: s.writeClosed, Tickets: s.toleratesTickets,
		Record: slices.Clone(s.header[:s.headerLen]), Useless: s.ignoredRecords, Fault: uint8(s.fault), Alert: s.peerAlert,
		Message: s.messageHeaderRead, MessageType: s.messageType, MessageMissing: s.messageBodyLeft,
	}
	if s.partial != nil {
		v.Record = slices.Clone(s.partial.record)
	}
	return v
}

func (h *half) save(s suite) SavedKey {
	return SavedKey{Secret: slices.Clone(h.secret[:s.storedLen()]), IV: slices.Clone(h.iv[:]), Sequence: h.seq}
}

var errInvalidSaved = errors.New("record: the saved state is invalid, or of a version that is not supported")

// Restore returns the State that was saved. It derives its keys when it first needs them, as after [State.DropKeys].
func Restore(v Saved) (*State, error) {
	if fips140.Enforced() {
		return nil, errFIPS
	}
	const lastCipher, lastFault = chacha20, faultSequence
	const maxIgnoredCount = maxIgnoredRecords + 1 // The record that exceeds the limit is counted too.
	if v.Cipher > lastCipher || v.MaxPayload == 0 || v.MaxPayload > MaxPayload ||
		v.Fault > uint8(lastFault) || v.Useless > maxIgnoredCount {
		return nil, errInvalidSaved
	}
	s := &State{
		suite: suite{tls12: v.TLS12, algorithm: v.Cipher}, write: half{limit: v.MaxPayload}, writeClosed: v.Mute, toleratesTickets: v.Tickets,
		ignoredRecords: v.Useless, peerAlert: v.Alert,
		messageHeaderRead: v.Message, messageType: v.MessageType, messageBodyLeft: v.MessageMissing,
	}
	if !s.read.restore(s.suite, v.Read) || !s.write.restore(s.suite, v.Write) || !s.messageValid() || !s.restoreRecord(v.Record) {
		return nil, errInvalidSaved
	}
	s.fault = fault(v.Fault)
	return s, nil
}

func (h *half) restore(s suite, v SavedKey) bool {
	if len(v.Secret) != s.storedLen() || len(v.IV) != nonceLen {
		return false
	}
	copy(h.secret[:], v.Secret)
	copy(h.iv[:], v.IV)
	h.seq = v.Sequence
	return true
}

// storedLen is how many bytes of half.secret are in use.
func (s suite) storedLen() int {
	if s.tls12 {
		return s.keyLen()
	}
	return s.secretLen()
}

// messageValid reports whether the restored position in a handshake message is one that [State.parseHandshake] can reach.
func (s *State) messageValid() bool {
	switch {
	case s.messageHeaderRead == 0:
		return true
	case s.messageHeaderRead > messageHeaderLen || !s.expects(s.messageType):
		return false
	case s.messageHeaderRead < messageHeaderLen:
		return true
	}
	return s.messageBodyLeft > 0 && (s.messageType != typeKeyUpdate || s.messageBodyLeft == keyUpdateLen)
}

// restoreRecord stores b as the beginning of an incomplete record. It returns false if b is invalid or complete.
func (s *State) restoreRecord(b []byte) bool {
	if len(b) < HeaderLen {
		s.headerLen = uint8(copy(s.header[:], b))
		return true
	}
	size := HeaderLen + BodyLen(b)
	if len(b) >= size || !s.checkHeader(b) {
		return false
	}
	s.partial = &partial{record: append(make([]byte, 0, size), b...)}
	return true
}
