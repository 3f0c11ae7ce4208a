// Package textfile reads text files as UTF-8, even if an editor or a shell has saved them as UTF-16, with a byte order mark, or with
// unusual line endings.
package textfile

import (
	"bytes"
	"encoding/binary"
	"os"
	"unicode/utf16"
)

// Read returns the content of a file as [Decode] does.
func Read(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	return Decode(data), err
}

// Decode converts UTF-16 to UTF-8, and removes a byte order mark. In a text without any LF, it replaces each CR by LF. CRLF stays.
func Decode(data []byte) []byte {
	if order := UTF16Order(data); order != nil {
		units := make([]uint16, 0, len(data)/2)
		for ; len(data) >= 2; data = data[2:] {
			units = append(units, order.Uint16(data))
		}
		data = []byte(string(utf16.Decode(units)))
	}
	data = bytes.TrimPrefix(data, []byte("\uFEFF"))
	if !bytes.ContainsRune(data, '\n') {
		return bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return data
}

// UTF16Order returns the byte order of UTF-16 data, or nil for other text. Without a byte order mark, it assumes that the first character
// is ASCII, and looks at which of its two bytes is zero.
func UTF16Order(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2 || len(data)%2 != 0:
		return nil
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		return binary.BigEndian
	}
	return nil
}
