package configs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckOfProtectedReads(t *testing.T) {
	const rest = "listeners: {a: {bind: '127.0.0.1:1883', upstream: u}}\nupstreams: {u: {endpoints: [{address: '10.0.0.1:1883'}]}}\n"
	for section, want := range map[string]string{
		"protect_reads: true":                                           "needs a token",
		"bind: '0.0.0.0:9901', token_file: token":                       "",
		"bind: '0.0.0.0:9901', token_file: token, protect_reads: true":  "",
		"bind: '0.0.0.0:9901', token_file: token, protect_reads: false": "",

		"token_file: token, protect_reads: true, read_token_file: read":  "",
		"token_file: token, protect_reads: true, read_token_file: token": "has the same token",
		"token_file: token, protect_reads: true, read_token_file: copy":  "has the same token",
		"token_file: token, protect_reads: true, read_token_file: gone":  "admin.read_token_file: cannot read",
		"token_file: token, protect_reads: true, read_token_file: empty": "is empty",
		"token_file: token, protect_reads: true, read_token_file: blank": "only white space",
		"token_file: lines":                         "has several lines",
		"token_file: unmarked":                      "UTF-16 without a byte order mark",
		"token_file: truncated":                     "cannot be decoded",
		"token_file: latin":                         "",
		"token_file: token, read_token_file: read":  "",
		"token_file: token, read_token_file: lines": "has several lines",
		"token_file: control":                       "is not text",
		"bind: '0.0.0.0:9901'":                      "",
		"read_token_file: read":                     "needs another token",
	} {
		dir := t.TempDir()
		for name, content := range map[string]string{
			"token": "s3cret", "read": "look", "copy": "\uFEFFs3cret\r\n", "empty": "", "blank": "\n", "control": "a\x7fb",
			"lines": "a\nb\n", "unmarked": windowsText("ab")[2:], "truncated": windowsText("ab") + "\n", "latin": "gr\xfcn\n",
			"mqedge.yaml": "admin: {" + section + "}\n" + rest,
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, problems := Load(filepath.Join(dir, "mqedge.yaml"))
		got := ""
		for _, p := range problems {
			got += p.String()
		}
		if !strings.Contains(got, want) || (want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", section, got, want)
		}
	}
}
