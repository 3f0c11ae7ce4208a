package relay

import (
	"math/bits"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

const (
	// minRead is the size of reads until a connection has shown that its reads are full and its writes are accepted. If a
	// peer stops reading, so much is left in memory.
	minRead = 16 << 10
	// maxGrade is how often that size can double.
	maxGrade = 4
	// maxRead is the size of the largest read. It is large, because the cost of bulk transfers is in the system
	// calls, and all pairs of a loop share the buffer.
	maxRead = minRead << maxGrade

	// Larger reads than minRead may make the buffers of all loops take this part of the memory limit at most.
	buffersDivisor = 8
	// buffersEach is the number of a loop's buffers that grow with its reads: for received, decrypted and encrypted bytes.
	buffersEach = 3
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

// readSize returns the size of a read after so many full ones.
func (l *loop) readSize(fullReads uint8) int { return minRead << min(fullReads, l.topGrade) }

// topGrade returns how often the size of reads may double within a memory limit.
func topGrade(memory int64, loops int) uint8 {
	affordable := memory / buffersDivisor / buffersEach / int64(loops)
	return uint8(min(bits.Len64(uint64(affordable/minRead/2)), maxGrade))
}

// decrypt returns the payload of the records that b completes. It is valid until the next call.
func (l *loop) decrypt(t *tlsSide, b []byte) ([]byte, error) {
	plain, err := t.own.Open(l.plain.take(t.own.Buffered() + len(b))[:0], b, &l.work)
	l.charge(&t.charged, t.own.Buffered())
	return plain, err
}
