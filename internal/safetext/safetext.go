// Package safetext makes text from clients, such as a client id, safe to show in logs and terminals. It limits the text's length and
// escapes unprintable characters, so that a client cannot forge a log line or send escape sequences.
package safetext

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// ellipsis is ASCII, because the access log would escape any other character.
const ellipsis = "..."

// Shorten returns s if it has at most size bytes. Otherwise it replaces the middle of s by "...", without splitting a character. The end
// is kept because messages often end with the reason. A size below 3 counts as 3.
func Shorten(s string, size int) string {
	if len(s) <= size {
		return s
	}
	half := max(size-len(ellipsis), 0) / 2
	head, tail := half, len(s)-half
	for i := 1; i < utf8.UTFMax && head > 0 && !utf8.RuneStart(s[head]); i++ {
		head--
	}
	for i := 1; i < utf8.UTFMax && tail < len(s) && !utf8.RuneStart(s[tail]); i++ {
		tail++
	}
	return s[:head] + ellipsis + s[tail:]
}

// Truncate is like [Shorten], but keeps the first size bytes of s, and appends "…". Use it for a name or a value, which a reader
// recognises by its beginning.
func Truncate(s string, size int) string {
	if len(s) <= size {
		return s
	}
	return strings.ToValidUTF8(s[:size], "") + "…"
}

// Hidden reports whether a character beyond printable ASCII is one that a terminal or an editor may act on instead of showing it: a C1
// control, a line separator, or a format character such as a bidirectional override. JSON allows all of them in strings.
func Hidden(r rune) bool {
	return r > '~' && (unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp))
}

// AppendEscape appends a character as JSON's \uXXXX, or as a surrogate pair.
func AppendEscape(dst []byte, r rune) []byte {
	const digits = "0123456789ABCDEF"
	if high, low := utf16.EncodeRune(r); high != utf8.RuneError {
		return AppendEscape(AppendEscape(dst, high), low)
	}
	return append(dst, '\\', 'u', digits[r>>12], digits[r>>8&0xf], digits[r>>4&0xf], digits[r&0xf])
}

// JSON escapes the [Hidden] characters in a JSON document. If there are none, it returns the argument itself.
func JSON(document []byte) []byte {
	if !bytes.ContainsFunc(document, Hidden) {
		return document
	}
	escaped := make([]byte, 0, len(document))
	for _, r := range string(document) {
		if Hidden(r) {
			escaped = AppendEscape(escaped, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	return escaped
}
