package validate_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

const gossipKey = "dGVzdHRlc3R0ZXN0dGVzdHRlc3R0ZXN0dGVzdHRlc3Q="

// withoutFiles loads a configuration without its certificates and tokens, which do not exist here. Package deploy_test loads all keys.
func withoutFiles(t *testing.T, text string) *configs.Config {
	t.Helper()
	text = regexp.MustCompile(`(?m)^ *(tls:.*|- \{cert_file.*|certificates:|token_file.*)\n`).ReplaceAllString(text, "")
	dir := t.TempDir()
	write(t, filepath.Join(dir, "gossip.keys"), gossipKey)
	text = regexp.MustCompile(`key_file: .*`).ReplaceAllString(text, "key_file: gossip.keys")
	c, problems := configs.Parse(filepath.Join(dir, "mqedge.yaml"), []byte(text))
	if err := problems.Err(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return c
}
