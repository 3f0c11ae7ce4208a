package safetext

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func FuzzTextOfClients(f *testing.F) {
	f.Add("grüße \u202e\u0085\U000e0001 \xff", uint8(9))
	testfuzz.Fuzz(f, func(t *testing.T, text string, size uint8) {
		short := Shorten(text, int(size))
		breaksCharacter := utf8.ValidString(text) && !utf8.ValidString(short)
		if len(short) > max(int(size), len(ellipsis)) || breaksCharacter {
			t.Errorf("%q was shortened to %q", text, short)
		}

		document := must.Value(json.Marshal(text))(t)
		escaped := JSON(document)
		var want, got string
		must.Succeed(t, json.Unmarshal(document, &want))
		must.Succeed(t, json.Unmarshal(escaped, &got))
		if got != want || bytes.ContainsFunc(escaped, Hidden) {
			t.Errorf("%s became %s", document, escaped)
		}
	})
}
