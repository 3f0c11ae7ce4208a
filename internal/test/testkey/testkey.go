// Package testkey gives tests the key that every gossip member needs.
package testkey

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Text is the content of a gossip key file.
const Text = "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s=\n"

var gossipSection = regexp.MustCompile(`(?m)^\{?gossip:(?: \{|\n)`)

// Add returns a configuration with this key file in its top-level gossip section. The section must begin a line, or the whole text. Add
// changes nothing if there is no such section, or if the section seems to have a key_file.
func Add(config, keyFile string) string {
	at := gossipSection.FindStringIndex(config)
	if at == nil {
		return config
	}
	head, rest := config[:at[1]], config[at[1]:]
	section, key := rest, "  key_file: '"+keyFile+"'\n"
	if isOneLine := strings.HasSuffix(head, "{"); isOneLine {
		section, _, _ = strings.Cut(rest, "\n")
		key = "key_file: '" + keyFile + "', "
	}
	if strings.Contains(section, "key_file:") {
		return config
	}
	return head + key + rest
}

// File returns the path of a new file with [Text]. The key is always the same, so members with different files can join each other.
func File(t testing.TB) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "gossip.keys")
	if err := os.WriteFile(file, []byte(Text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
