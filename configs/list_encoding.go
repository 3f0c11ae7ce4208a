package configs

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const saveAsUTF8 = "save the whole file as UTF-8"

// doubleEncoded finds UTF-8 that was read as Windows-1252 and saved again, such as "Ã¤" for "ä", and the replacement character.
var doubleEncoded = regexp.MustCompile(`[ÂÃ][\x{a0}-\x{bf}ŸœƒˆŠŒŽšž„–‰€]|â€|ï»¿|\x{fffd}`)

// encodingMistake describes what shows that a line was saved in another encoding than the rest of its file, or returns "". utf16Order is
// nil unless the file is UTF-16.
func encodingMistake(line string, utf16Order binary.ByteOrder) string {
	switch {
	case strings.ContainsRune(line, 0):
		return "contains NUL bytes, as when UTF-16 text is appended to a UTF-8 file: " + saveAsUTF8
	case isASCII(line):
		return ""
	case !utf8.ValidString(line):
		return "is not valid UTF-8, so no client would match it: " + saveAsUTF8
	case utf16Order != nil && hasAppendedUTF8(line, utf16Order):
		return "looks like UTF-8 that was added to a file in UTF-16: write these lines again, and " + saveAsUTF8
	case doubleEncoded.MatchString(line):
		return "has characters that were damaged by a change of the encoding: type them again, and " + saveAsUTF8
	}
	return ""
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c >= utf8.RuneSelf })
}

// hasAppendedUTF8 reports whether a line of UTF-16 has a run of characters whose bytes are plain text. "echo name >> file" leaves such a run.
func hasAppendedUTF8(line string, utf16Order binary.ByteOrder) bool {
	const minUnterminated = 6                                       // Bytes. Two Chinese characters are often valid ASCII by chance.
	endsRun := func(c rune) bool { return c <= 0xff || c > 0xffff } // Two ASCII bytes, read as UTF-16, lie between these bounds.
	for run := range strings.FieldsFuncSeq(line, endsRun) {
		var raw []byte
		for _, c := range run {
			raw = append(raw, 0, 0)
			utf16Order.PutUint16(raw[len(raw)-2:], uint16(c))
		}
		isText := utf8.Valid(raw) && !bytes.ContainsFunc(raw, func(c rune) bool { return unprintable(c) && !unicode.IsSpace(c) })
		if isText && (raw[len(raw)-1] == '\n' || len(raw) >= minUnterminated) {
			return true
		}
	}
	return false
}

// invisible reports whether a character cannot be seen, or cannot be told from a space.
func invisible(c rune) bool {
	return c >= utf8.RuneSelf && unicode.In(c, unicode.Cf, unicode.Z, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// appendedUTF8Mistake is encodingMistake for only one mistake, which matters even in a comment: UTF-8 lines that are appended to a UTF-16
// file become a part of its last line.
func appendedUTF8Mistake(comment string, utf16Order binary.ByteOrder) string {
	if utf16Order != nil && hasAppendedUTF8(comment, utf16Order) {
		return encodingMistake(comment, utf16Order)
	}
	return ""
}
