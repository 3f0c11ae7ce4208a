package relay

import "github.com/mqedge/mqedge/proxy/relay/record"

const (
	// minRead is a connection's initial read size. The size doubles after a read that fills the buffer and is forwarded completely. It
	// starts small, because up to one read stays in memory if the receiving peer stops reading.
	minRead = 16 << 10
	// maxDoublings is how often that size can double.
	maxDoublings = 4
	// maxRead is the size of the largest read. Large reads save system calls, the main cost of bulk transfers. They need little memory,
	// because all connections of an event loop share the buffer.
	maxRead = minRead << maxDoublings
)

// scratch is a buffer that all connections of an event loop share. It grows on demand, because most loops of a large host never carry bulk
// data, and even untouched memory counts towards GOMEMLIMIT.
type scratch []byte

// take returns n bytes, which are valid until the next call.
func (s *scratch) take(n int) []byte {
	if n > len(*s) {
		*s = make([]byte, max(n, min(2*len(*s), maxRead+record.MaxRecord)))
	}
	return (*s)[:n]
}

// decrypt returns the payload of the TLS records that b completes. The result is valid until the next call. An incomplete record is kept,
// and charged to the memory budget.
func (l *loop) decrypt(t *tlsSide, b []byte) ([]byte, error) {
	plain, err := t.records.Open(l.plain.take(t.records.Buffered() + len(b))[:0], b, &l.tlsBuffers)
	l.setCharge(&t.charged, t.records.Buffered())
	return plain, err
}
