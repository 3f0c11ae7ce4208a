package sniff

// ClientHello collects the ClientHello at the start of a stream. It may be spread over several records (RFC 8446 section 5.1).
type ClientHello struct {
	Message []byte // so far; at the end nil if the stream begins with something else
	next    int    // where the next record begins
}

// Add reads the new records of b, which is the stream so far. It returns true if no more are needed.
func (h *ClientHello) Add(b []byte) (done bool) {
	const handshake, clientHello = 22, 1
	for {
		record := b[h.next:]
		switch {
		case len(record) > 0 && record[0] != handshake, len(record) > 1 && record[1] != 3: // the major version, also of TLS 1.3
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
		if len(h.Message) < 4 {
			continue
		}
		if size := int(h.Message[1])<<16 | int(h.Message[2])<<8 | int(h.Message[3]); len(h.Message) >= 4+size {
			h.Message = h.Message[:4+size]
			return true
		}
	}
}
