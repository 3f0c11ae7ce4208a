package textfile

import "testing"

func TestTextIsDecodedAsEditorsSaveIt(t *testing.T) {
	for _, data := range []string{"aä\n", "aä\r", "\uFEFFaä\n", "\xff\xfea\x00\xe4\x00\n\x00", "\xfe\xff\x00a\x00\xe4\x00\n", "a\x00\xe4\x00\n\x00", "\x00a\x00\xe4\x00\n"} {
		if got := string(Decode([]byte(data))); got != "aä\n" {
			t.Errorf("%q: got %q", data, got)
		}
	}
}
