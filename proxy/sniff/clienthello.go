package sniff

// ClientHello reassembles the TLS ClientHello at the start of a stream, which may span several records (RFC 8446 section 5.1).
type ClientHello struct {
	Message []byte // The handshake message so far. It is nil if Add has found that the stream begins with something else.
	next    int    // The offset of the next record in the stream.
}

// Add reads the new records in b, which is the whole stream so far. It returns true once Message is complete, or there is no ClientHello.
func (h *ClientHello) Add(b []byte) (done bool) {
	const handshake, clientHello = 22, 1
	for {
		record := b[h.next:] // Its header has 5 bytes: type (1), version (2) and length (2).
		switch {
		case len(record) > 0 && record[0] != handshake, len(record) > 1 && record[1] != 3: // All TLS has major version 3.
			h.Message = nil
			return true
		case len(record) < 5:
			return false
		}
		end := 5 + (int(record[3])<<8 | int(record[4]))
		if len(record) < end {
			return false
		}
		h.Message = append(h.Message, record[5:end]...)
		h.next += end
		if len(h.Message) == 0 || h.Message[0] != clientHello {
			h.Message = nil
			return true
		}
		if len(h.Message) < 4 { // The message header has type (1) and length (3).
			continue
		}
		if size := int(h.Message[1])<<16 | int(h.Message[2])<<8 | int(h.Message[3]); len(h.Message) >= 4+size {
			h.Message = h.Message[:4+size]
			return true
		}
	}
}
