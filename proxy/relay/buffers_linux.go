package relay

import "github.com/mqedge/mqedge/proxy/relay/record"

const (
	// minRead is the size of reads until a connection has shown that its reads are full and its writes are accepted. If a
	// peer stops reading, so much is left in memory.
	minRead = 16 << 10
	// maxGrade is how often that size can double.
	maxGrade = 4
	// maxRead is the size of the largest read. It is large, because the cost of bulk transfers is in the system
	// calls, and all pairs of a loop share the buffer.
	maxRead = minRead << maxGrade
)

// scratch is a buffer that all connections of a loop share. It grows when needed, because most loops of a large host never carry bulk
// data, and Go counts untouched memory towards its limit.
type scratch []byte

// take returns n bytes, which are valid until the next call.
func (s *scratch) take(n int) []byte {
	if n > len(*s) {
		*s = make([]byte, max(n, min(2*len(*s), maxRead+record.MaxRecord)))
	}
	return (*s)[:n]
}

// decrypt returns the payload of the records that b completes. It is valid until the next call.
func (l *loop) decrypt(t *tlsSide, b []byte) ([]byte, error) {
	plain, err := t.own.Open(l.plain.take(t.own.Buffered() + len(b))[:0], b, &l.work)
	l.charge(&t.charged, t.own.Buffered())
	return plain, err
}
