package record

import "slices"

// maxSealed is the number of records after which the write key changes. AES-GCM permits 2^24.5 (RFC 8446 section 5.5).
const maxSealed = 1 << 24

// Seal appends payload to dst as encrypted records. dst must not overlap payload.
//
// It appends nothing after [State.CloseNotify], or after an alert has ended the connection.
func (s *State) Seal(dst, payload []byte) []byte {
	if s.writeClosed {
		return dst
	}
	limit := int(s.write.limit)
	records := (len(payload) + limit - 1) / limit
	dst = slices.Grow(dst, len(payload)+records*Overhead)
	for len(payload) > 0 && !s.writeClosed {
		if s.write.seq >= maxSealed {
			dst = s.KeyUpdate(dst, false)
		}
		n := min(len(payload), limit)
		dst = s.seal(dst, typeApplicationData, payload[:n])
		payload = payload[n:]
	}
	return dst
}

// Divide splits a TLS 1.3 record that crypto/tls has written, for a peer that needs small records ([State.LimitPayload]). It decrypts the
// record, and appends the encrypted pieces to dst. s must use the same secret for reading and writing. If the record was encrypted with
// another secret, Divide appends nothing and returns false.
//
// The new records reuse the nonces of the originals. So pass every record of that secret to Divide, in order, and never send an original.
func (s *State) Divide(dst, record []byte) ([]byte, bool) {
	plain, err := s.readCipher().open(nil, &s.read, record)
	if err != nil {
		return dst, false
	}
	s.read.seq++
	typ, content := s.splitInner(plain)
	for piece := range slices.Chunk(content, int(s.write.limit)) {
		dst = s.seal(dst, typ, piece)
	}
	return dst, true
}

// KeyUpdate appends a KeyUpdate message, and switches to the next write key. If request is set, the peer has to change its
// own key too. In TLS 1.2, which has no such message, it appends nothing.
func (s *State) KeyUpdate(dst []byte, request bool) []byte {
	if s.writeClosed || s.suite.tls12 {
		return dst
	}
	message := [...]byte{typeKeyUpdate, 0, 0, 1, 0} // the length is 1
	if request {
		message[messageHeaderLen] = 1
	}
	dst = s.seal(dst, typeHandshake, message[:])
	s.updateWriteKey()
	return dst
}

// CloseNotify appends the alert that ends the stream to the peer. Reading may go on.
func (s *State) CloseNotify(dst []byte) []byte {
	return s.sealLast(dst, levelWarning, alertCloseNotify)
}

// sealLast appends an alert, after which nothing may be sent.
func (s *State) sealLast(dst []byte, level, code byte) []byte {
	if s.writeClosed {
		return dst
	}
	s.writeClosed = true
	return s.seal(dst, typeAlert, []byte{level, code})
}

// seal appends one record. The content is copied first, because the type
// follows it inside the encryption. The sequence number cannot overflow: only
// one alert and one KeyUpdate can come after maxSealed.
func (s *State) seal(dst []byte, typ byte, content []byte) []byte {
	if s.suite.tls12 {
		return s.seal12(dst, typ, content)
	}
	n := len(content) + 1 + tagLen
	start := len(dst)
	dst = append(dst, typeApplicationData, 3, 3, byte(n>>8), byte(n))
	body := len(dst)
	dst = append(dst, content...)
	dst = append(dst, typ)
	p := s.writeCipher()
	dst = p.aead.Seal(dst[:body], p.nonceOf(&s.write), dst[body:], dst[start:body])
	s.write.seq++
	return dst
}
