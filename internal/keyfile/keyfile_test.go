package keyfile

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/textfile"
)

func parse(text string) ([][]byte, error) {
	return Parse([]byte(text), Limits{Sizes: []int{1, 3}, MaxKeys: 2}, Messages{
		NotBase64: "line %d is not base64",
		WrongSize: "line %d has %d bytes",
		TooMany:   "line %d is one too many",
		Empty:     "no key",
	})
}

func TestKeysAreReturnedInOrderWhateverTheWhiteSpace(t *testing.T) {
	for _, text := range []string{"eHl6\nYQ==\n", "eHl6\nYQ==", "eHl6\n\uFEFFYQ==", "eHl6\r\nYQ==\r\n", "\n eHl6\t\n \n\nYQ== \n\n"} {
		keys, err := parse(text)
		if got, want := fmt.Sprintf("%s", keys), "[xyz a]"; got != want || err != nil {
			t.Errorf("keys of %q = %s, %v, want %s", text, got, err, want)
		}
	}
}

func TestTheFirstErrorIsReportedInTheCallersWording(t *testing.T) {
	for text, want := range map[string]string{
		"":                     "no key",
		" \n\r\n":              "no key",
		"# comment\nYQ==":      "line 1 is not base64",
		"YQ==\n\nYQ":           "line 3 is not base64",
		"Y\x00Q\x00=\x00=\x00": "line 1 " + textfile.HasNUL,
		"YWI=\n?":              "line 1 has 2 bytes",
		"YQ==\nYQ==\nYWI=":     "line 3 has 2 bytes",
		"YQ==\nYQ==\n\nYQ==":   "line 4 is one too many",
	} {
		if keys, err := parse(text); keys != nil || fmt.Sprint(err) != want {
			t.Errorf("keys of %q = %q, %v, want the error %q", text, keys, err, want)
		}
	}
}
