package textfile

import (
	"bufio"
	"encoding/binary"
	"io"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// NewReader returns a reader that converts a UTF-16 file to UTF-8 while streaming it, and the file's [UTF16Order]. Any other file is read
// as it is, and its order is nil. Unlike [Decode], the reader keeps byte order marks and line ends.
func NewReader(file io.ReaderAt, size int64) (io.Reader, binary.ByteOrder) {
	var first [2]byte
	n, _ := file.ReadAt(first[:], 0) // The first Read will return the error.
	text, order := io.NewSectionReader(file, 0, size), UTF16Order(first[:n])
	if order == nil || size%2 != 0 {
		return text, nil
	}
	return &utf16Reader{units: bufio.NewReader(text), order: order}, order
}

type utf16Reader struct {
	units   *bufio.Reader
	order   binary.ByteOrder
	pending []byte // The UTF-8 bytes of a character that did not fit into the previous Read.
	buffer  [utf8.UTFMax]byte
}

func (r *utf16Reader) Read(p []byte) (n int, err error) {
	for n < len(p) {
		if len(r.pending) == 0 {
			next, err := r.units.Peek(4)
			if len(next) < 2 {
				return n, err
			}
			c, size := rune(r.order.Uint16(next)), 2
			if len(next) == 4 {
				if pair := utf16.DecodeRune(c, rune(r.order.Uint16(next[2:]))); pair != unicode.ReplacementChar {
					c, size = pair, 4
				}
			}
			_, _ = r.units.Discard(size) // The bytes are buffered.
			r.pending = utf8.AppendRune(r.buffer[:0], c)
		}
		copied := copy(p[n:], r.pending)
		n, r.pending = n+copied, r.pending[copied:]
	}
	return n, nil
}
