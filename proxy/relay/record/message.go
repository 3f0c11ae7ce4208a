package record

// The types of handshake messages that may arrive after the handshake. Sections are those of RFC 8446, unless another RFC is named.
const (
	typeHelloRequest  = 0  // TLS 1.2, to a client: RFC 5246 section 7.4.1.1
	typeClientHello   = 1  // TLS 1.2, to a server: a request for renegotiation
	typeSessionTicket = 4  // TLS 1.3, to a client: section 4.6.1
	typeKeyUpdate     = 24 // TLS 1.3: section 4.6.3

	messageHeaderLen = 4 // type, length: section 4
	keyUpdateLen     = 1
)

// parseHandshake parses the content of a handshake record byte by byte, because a message may span records and is not buffered. It acts on
// KeyUpdate, and skips other expected messages. It reports whether the peer requested a key update or renegotiation.
func (s *State) parseHandshake(content []byte) (replyNeeded bool) {
	if len(content) == 0 { // section 5.4
		s.fault = faultEmpty
		return false
	}
	for i, c := range content {
		switch s.messageHeaderRead {
		case 0: // the type
			if !s.expects(c) {
				s.fault = faultMessage
				return false
			}
			s.messageType = c
		case 1: // the first of three length bytes
			if c > 0 { // 64 KiB or more
				s.fault = faultMessageLen
				return false
			}
		case 2:
			s.messageBodyLeft = uint16(c) << 8
		case 3:
			s.messageBodyLeft |= uint16(c)
			if s.messageType == typeKeyUpdate && s.messageBodyLeft != keyUpdateLen {
				s.fault = faultMessageLen
				return false
			}
		default: // the body
			if s.messageType == typeKeyUpdate {
				return s.handleKeyUpdate(c, content[i+1:])
			}
			s.messageBodyLeft--
		}
		s.messageHeaderRead = min(s.messageHeaderRead+1, messageHeaderLen)
		if s.messageHeaderRead == messageHeaderLen && s.messageBodyLeft == 0 {
			s.messageHeaderRead = 0
			s.countRecordWithoutPayload()
			replyNeeded = s.suite.tls12 // In TLS 1.2, every expected message requests renegotiation.
		}
	}
	return replyNeeded
}

func (s *State) expects(messageType byte) bool {
	switch messageType {
	case typeHelloRequest, typeClientHello:
		return s.suite.tls12
	case typeSessionTicket:
		return s.toleratesTickets
	case typeKeyUpdate:
		return !s.suite.tls12
	}
	return false
}

// handleKeyUpdate switches to the peer's next key. request is the message's only byte, and rest is what follows it in the record.
func (s *State) handleKeyUpdate(request byte, rest []byte) (replyNeeded bool) {
	s.messageHeaderRead = 0
	switch {
	case request > 1:
		s.fault = faultKeyUpdateValue
		return false
	case len(rest) > 0: // what follows must use the next key
		s.fault = faultKeyUpdateNotLast
		return false
	}
	s.countRecordWithoutPayload()
	s.updateReadKey()
	return request == 1
}
