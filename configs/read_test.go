package configs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAHugeFileIsRefusedWithTheLimitOfItsKey(t *testing.T) {
	dir := t.TempDir()
	huge := filepath.Join(dir, "huge")
	write(t, huge, nil)
	must.Succeed(t, os.Truncate(huge, 4<<30))
	for text, limit := range map[string]string{
		"admin: {token_file: huge}":                          "64 KiB",
		"admin: {token_file: a, read_token_file: huge}":      "64 KiB",
		"gossip: {key_file: huge}":                           "64 KiB",
		`log: {level: "${file:huge}"}`:                       "64 KiB",
		"listeners: {a: {allow_file: huge}}":                 "256 MiB",
		"listeners: {a: {deny_file: huge}}":                  "256 MiB",
		"listeners: {a: {routes: [{client_id_file: huge}]}}": "256 MiB",
	} {
		_, problems := Parse(filepath.Join(dir, "mqedge.yaml"), []byte(text))
		want := huge + ": the file is larger than the limit of " + limit
		if err := problems.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %s", text, err, want)
		}
	}
}

// Its text has only half the size of the file, so a truncated file would pass a check of the text's size.
func TestAConfigurationInUTF16IsNotTruncatedAtTheLimit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mqedge.yaml")
	write(t, file, []byte("\xff\xfe"+strings.Repeat("#\x00", MaxFileSize/2)))
	if _, problems := Load(file); !strings.Contains(problems.Err().Error(), "larger than the limit of 4 MiB") {
		t.Errorf("error = %v, want one with the limit", problems.Err())
	}
}
