package safetext

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestShortenKeepsBothEndsAndWholeCharacters(t *testing.T) {
	text := "begin" + strings.Repeat("ä☃😀", 10) + "end"
	for size := range len(text) + 2 {
		got := Shorten(text, size)
		if len(got) > max(size, 3) || !utf8.ValidString(got) || (got == text) != (size >= len(text)) {
			t.Errorf("size %d: %q", size, got)
		}
		if size >= 13 && (!strings.HasPrefix(got, "begin") || !strings.HasSuffix(got, "end")) {
			t.Errorf("size %d: %q", size, got)
		}
	}
}

func TestJSONEscapesHiddenCharactersWithoutChangingTheValue(t *testing.T) {
	const value = "zähler\x7f\u009b\u202e\U000e0041\\"
	document, _ := json.Marshal(value)
	escaped := JSON(document)
	var decoded string
	if err := json.Unmarshal(escaped, &decoded); err != nil || decoded != value || string(escaped) != `"zähler\u007F\u009B\u202E\uDB40\uDC41\\"` {
		t.Errorf("%s is %q, %v", escaped, decoded, err)
	}
}

func TestTruncateKeepsWholeCharactersOfTheBeginning(t *testing.T) {
	for text, want := range map[string]string{"": "", "abcd": "abcd", "abcde": "abcd…", "上海": "上…"} {
		if got := Truncate(text, 4); got != want {
			t.Errorf("Truncate(%q, 4) = %q, want %q", text, got, want)
		}
	}
}
