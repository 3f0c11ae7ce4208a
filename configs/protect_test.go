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
		"bind: '0.0.0.0:9901', token_file: token":                       "reading needs no token",
		"bind: '0.0.0.0:9901', token_file: token, protect_reads: true":  "",
		"bind: '0.0.0.0:9901', token_file: token, protect_reads: false": "",
	} {
		dir := t.TempDir()
		for name, content := range map[string]string{"token": "s3cret", "mqedge.yaml": "admin: {" + section + "}\n" + rest} {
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
