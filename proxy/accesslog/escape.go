package accesslog

import (
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/safetext"
)

const hexDigits = "0123456789ABCDEF"

// escapeText escapes dst[from:] as nginx does by default: \xXX for quotes, backslashes and everything but
// printable ASCII.
func escapeText(dst []byte, from int) []byte {
	end := len(dst)
	for from < end && plainText(dst[from]) {
		from++
	}
	for i := from; i < end; i++ {
		c := dst[i]
		if plainText(c) {
			dst = append(dst, c)
			continue
		}
		dst = append(dst, '\\', 'x', hexDigits[c>>4], hexDigits[c&0xf])
	}
	return dropRaw(dst, from, end)
}

func plainText(c byte) bool {
	return c >= ' ' && c <= '~' && c != '"' && c != '\\'
}

// escapeJSON escapes dst[from:] as the content of a JSON string. Invalid UTF-8 becomes U+FFFD. C1 and bidirectional controls are
// escaped too, because terminals may interpret them.
func escapeJSON(dst []byte, from int) []byte {
	end := len(dst)
	for from < end && plainText(dst[from]) {
		from++
	}
	for i := from; i < end; {
		r, size := utf8.DecodeRune(dst[i:end])
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(dst, `\ufffd`...)
		case r == '"' || r == '\\':
			dst = append(dst, '\\', byte(r))
		case r < ' ' || safetext.Hidden(r):
			dst = safetext.AppendEscape(dst, r)
		default:
			dst = append(dst, dst[i:i+size]...)
		}
		i += size
	}
	return dropRaw(dst, from, end)
}

// dropRaw removes the raw value dst[from:end]. The escape functions append the escaped value after it, so that they need no second buffer.
func dropRaw(dst []byte, from, end int) []byte {
	n := copy(dst[from:], dst[end:])
	return dst[:from+n]
}
