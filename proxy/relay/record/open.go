package record

import (
	"math"
	"slices"
)

// Content types (RFC 8446 section 5.1).
const (
	typeAlert           = 21
	typeHandshake       = 22
	typeApplicationData = 23
)

// maxIgnoredRecords is how many consecutive records may carry no payload, as in crypto/tls: empty records, key updates,
// ignored alerts.
const maxIgnoredRecords = 16

// Open decrypts b, the bytes that were received next, and appends the payload of all records that they complete to
// dst. It appends to work.Reply what must be sent to the peer before anything else: the reply to a key update or to a
// request for renegotiation, or an alert. dst must not overlap b. It is never reallocated if it has a spare
// capacity of len(b)+MaxRecord.
//
// The error is io.EOF after the peer's close_notify, and an *Alert after any other alert, sent or received. It is
// returned together with the payload before it, and by every later call. After io.EOF, sending may go on. After an
// *Alert nothing can be sent.
func (s *State) Open(dst, b []byte, work *Work) (plain []byte, err error) {
	var replyNeeded bool
	for s.fault == noFault {
		var record []byte
		if record, b = s.nextRecord(b, work); record == nil {
			break
		}
		var requested bool
		dst, requested = s.open(dst, record)
		replyNeeded = replyNeeded || requested
		if s.partial != nil {
			s.dropPartial(work)
		}
	}
	switch s.fault {
	case noFault, faultClosed:
		// One reply is enough for all requests (section 4.6.3), which keeps work.Reply short.
		switch {
		case replyNeeded && s.suite.tls12:
			work.Reply = s.refuseRenegotiation(work.Reply)
		case replyNeeded:
			const updateNotRequested = false
			work.Reply = s.KeyUpdate(work.Reply, updateNotRequested)
		}
	case faultPeer:
		s.writeClosed = true
	default:
		code, _ := s.fault.alert()
		work.Reply = s.sealLast(work.Reply, levelFatal, code)
	}
	return dst, s.err()
}

// open decrypts and handles one record. It reports whether the peer requested a key update or renegotiation.
func (s *State) open(dst, record []byte) (plain []byte, replyNeeded bool) {
	if s.read.seq == math.MaxUint64 {
		s.fault = faultSequence
		return dst, false
	}
	out, err := s.readCipher().open(slices.Grow(dst, len(record)), &s.read, record)
	if err != nil {
		s.fault = faultUnauthentic
		return dst, false
	}
	s.read.seq++
	typ, content := record[0], out[len(dst):]
	if !s.suite.tls12 {
		typ, content = s.splitInner(content)
	}
	switch {
	case s.fault != noFault:
		return dst, false
	case len(content) > MaxPayload:
		s.fault = faultPlainTooLong
		return dst, false
	case s.messageHeaderRead > 0 && typ != typeHandshake: // inside a handshake message (section 5.1)
		s.fault = faultInterleaved
		return dst, false
	}
	if typ == typeApplicationData && len(content) > 0 {
		s.ignoredRecords = 0
		return out[:len(dst)+len(content)], false
	}
	switch typ {
	case typeApplicationData:
		s.countRecordWithoutPayload()
	case typeAlert:
		s.handleAlert(content)
	case typeHandshake:
		replyNeeded = s.parseHandshake(content)
	default:
		s.fault = faultType
	}
	return dst, replyNeeded
}

// splitInner splits a decrypted TLS 1.3 record into its real type and its content, and removes the padding (section 5.4).
func (s *State) splitInner(plain []byte) (typ byte, content []byte) {
	if len(plain) > MaxPayload+1 {
		s.fault = faultPlainTooLong
		return 0, nil
	}
	last := len(plain) - 1
	for last >= 0 && plain[last] == 0 {
		last--
	}
	if last < 0 {
		s.fault = faultNoType
		return 0, nil
	}
	return plain[last], plain[:last]
}

func (s *State) countRecordWithoutPayload() {
	if s.ignoredRecords++; s.ignoredRecords > maxIgnoredRecords {
		s.fault = faultTooManyIgnored
	}
}

func (s *State) handleAlert(content []byte) {
	switch {
	case len(content) == 0: // section 5.4
		s.fault = faultEmpty
	case len(content) != 2:
		s.fault = faultAlertLen
	case content[1] == alertCloseNotify:
		s.fault = faultClosed
	case s.suite.tls12 && content[0] == levelWarning, // the connection may go on (RFC 5246 section 7.2)
		!s.suite.tls12 && content[1] == alertUserCanceled: // a close_notify follows (section 6.1)
		s.countRecordWithoutPayload()
	default: // in TLS 1.3 fatal whatever the level says (section 6)
		s.fault, s.peerAlert = faultPeer, content[1]
	}
}
