package validate_test

import (
	"cmp"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

// withoutFiles loads a configuration without the keys that name files, which do not exist here. Package deploy_test loads all keys.
func withoutFiles(t *testing.T, text string) *configs.Config {
	t.Helper()
	text = regexp.MustCompile(`(?m)^ *(tls:.*|- \{cert_file.*|certificates:|token_file.*|key_file.*)\n`).ReplaceAllString(text, "")
	if m := regexp.MustCompile(`\ngossip:\n(?:  bind: \S*:(\d+).*\n)?`).FindStringSubmatch(text); m != nil {
		port := cmp.Or(m[1], "7946")
		text = strings.Replace(text, m[0], "\ngossip:\n  bind: 127.0.0.1:"+port+"\n", 1) // loopback needs no key
		text = regexp.MustCompile(`(?m)^  advertise: .*\n`).ReplaceAllString(text, "")
	}
	c, problems := configs.Parse(filepath.Join(t.TempDir(), "mqedge.yaml"), []byte(text))
	if err := problems.Err(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return c
}
