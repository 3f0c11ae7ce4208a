package record

import "slices"

// Work holds the buffers that many States share while they process records.
type Work struct {
	// Open appends to Reply what must be sent. The caller sends and truncates it.
	Reply []byte

	free []*partial
}

const (
	// From bulkLen bytes on, an incomplete record gets a reusable buffer, because most reads of a bulk transfer end within a record.
	bulkLen = 4 << 10
	// maxFree limits the buffers that a Work keeps, to 1 MiB.
	maxFree = 64
)

// partial is an incomplete record with a complete header.
type partial struct {
	record []byte // what has been received; the capacity suffices for the whole
}

// nextRecord returns the next complete record and what follows it in b. It returns nil if the record is incomplete, and then stores the
// bytes, or if its header is invalid, and then sets s.fault.
func (s *State) nextRecord(b []byte, work *Work) (record, rest []byte) {
	if s.partial == nil {
		if s.headerLen == 0 && len(b) >= HeaderLen {
			n := HeaderLen + BodyLen(b)
			if len(b) >= n && s.checkHeader(b) {
				return b[:n], b[n:]
			}
		}
		if b = s.gatherHeader(b, work); s.partial == nil {
			return nil, nil
		}
	}
	p := s.partial
	n := min(HeaderLen+BodyLen(p.record)-len(p.record), len(b))
	p.record = append(p.record, b[:n]...)
	if len(p.record) < HeaderLen+BodyLen(p.record) {
		return nil, nil
	}
	return p.record, b[n:]
}

// gatherHeader creates a partial as soon as its header is complete, and returns what follows the header in b.
func (s *State) gatherHeader(b []byte, work *Work) (rest []byte) {
	var header [HeaderLen]byte
	had := copy(header[:], s.header[:s.headerLen])
	n := copy(header[had:], b)
	if had+n < HeaderLen {
		s.headerLen += uint8(copy(s.header[had:], b))
		return nil
	}
	s.headerLen = 0
	if !s.checkHeader(header[:]) {
		return nil
	}
	s.partial = work.newPartial(HeaderLen + BodyLen(header[:]))
	s.partial.record = append(s.partial.record, header[:]...)
	return b[n:]
}

// checkHeader refuses invalid records before they are complete. It ignores the version (RFC 8446 section 5.1), which is
// authenticated like the rest of the header.
func (s *State) checkHeader(header []byte) bool {
	switch {
	case s.suite.tls12 && (header[0] < typeAlert || header[0] > typeApplicationData):
		s.fault = faultType
	case !s.suite.tls12 && header[0] != typeApplicationData: // after the handshake, even change_cipher_spec is invalid (section 5)
		s.fault = faultOuterType
	case BodyLen(header) > maxCiphertext:
		s.fault = faultTooLong
	}
	return s.fault == noFault
}

// BodyLen returns the number of bytes that follow a record's header. The slice must have at least [HeaderLen] bytes.
func BodyLen(header []byte) int {
	return int(header[3])<<8 | int(header[4])
}

func (s *State) dropPartial(work *Work) {
	if cap(s.partial.record) >= MaxRecord && len(work.free) < maxFree {
		work.free = append(work.free, s.partial)
	}
	s.partial = nil
}

func (w *Work) newPartial(size int) *partial {
	if size < bulkLen {
		return &partial{record: make([]byte, 0, size)}
	}
	if last := len(w.free) - 1; last >= 0 {
		p := w.free[last]
		p.record = p.record[:0]
		w.free = slices.Delete(w.free, last, last+1)
		return p
	}
	return &partial{record: make([]byte, 0, MaxRecord)}
}

// Buffered returns the size of the buffer that holds an incomplete record, or 0.
func (s *State) Buffered() int {
	if s.partial == nil {
		return 0
	}
	return cap(s.partial.record)
}

// Missing returns how many bytes the incomplete record lacks, or its header if that is incomplete too. It is 0 between records.
func (s *State) Missing() int {
	switch {
	case s.partial != nil:
		return HeaderLen + BodyLen(s.partial.record) - len(s.partial.record)
	case s.headerLen > 0:
		return HeaderLen - int(s.headerLen)
	}
	return 0
}

// Whole returns the total size of the complete records at the start of b that fit into limit bytes. The first record may exceed limit.
func Whole(b []byte, limit int) (size int) {
	for len(b)-size >= HeaderLen {
		end := size + HeaderLen + BodyLen(b[size:])
		if end > len(b) || size > 0 && end > limit {
			break
		}
		size = end
	}
	return size
}
