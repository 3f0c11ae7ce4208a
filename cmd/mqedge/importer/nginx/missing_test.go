package nginx

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	mqttStream      = "stream { server { " + mqttServer + " } }"
	webSocketServer = "server { listen 80; location /mqtt { " + toBroker + " } }"
)

// importWithInclude replaces the @ in a text by an include on line 2. It also returns what the operator reads about that line.
func importWithInclude(t *testing.T, text, path string, accept ...string) (*convert.Result, []string) {
	t.Helper()
	result, err := importText(t, strings.Replace(text, "@", "\ninclude "+path+";\n", 1), convert.Options{Accept: accept})
	if result == nil {
		t.Fatal(err)
	}
	return result, slices.DeleteFunc(result.Messages(false), func(line string) bool { return !strings.Contains(line, "nginx.conf:2: include: ") })
}

func TestAMissingDirectoryIsNamedAtEveryLevelAndAnEmptyOneIsNot(t *testing.T) {
	empty := t.TempDir()
	for text, want := range map[string]convert.Severity{
		"stream { @ server { " + mqttServer + " } }":                                              convert.Looser,
		"stream { server { @ " + mqttServer + " } }":                                              convert.Looser,
		"stream { upstream u { @ server 10.0.0.1:1883; } server { listen 1883; proxy_pass u; } }": convert.Looser,
		"@ server { " + mqttServer + " }":                                                         convert.Looser,
		"http { @ " + webSocketServer + " }":                                                      convert.Looser,
		"http { server { listen 80; location /mqtt { @ " + toBroker + " } } }":                    convert.Looser,

		"@":               convert.Stricter,
		"@ " + mqttStream: convert.Stricter,
		"stream { @ }":    convert.Stricter,
		"stream { @ } http { " + webSocketServer + " }":                     convert.Stricter,
		"stream { upstream u { @ } server { listen 1883; proxy_pass u; } }": convert.Stricter,
		"http { @ } " + mqttStream:                                          convert.Stricter,
		"http { server { listen 80; @ } } " + mqttStream:                    convert.Stricter,
	} {
		for _, pattern := range []string{"gone/*.conf", "gone/*/rules.conf", empty + "/gone/*"} {
			result, lines := importWithInclude(t, text, pattern)
			if len(lines) != 1 || !strings.Contains(lines[0], want.String()) || !strings.Contains(lines[0], "gone: cannot read the directory") {
				t.Errorf("%s with %s: %q", text, pattern, lines)
			}
			differs := slices.ContainsFunc(result.Ports, func(p convert.Port) bool { return p.Served == convert.Differently })
			if blocked := result.LeftOut != nil; blocked != (want == convert.Looser) || differs {
				t.Errorf("%s with %s: %v", text, pattern, result.Ports)
			}
			if result, lines = importWithInclude(t, text, pattern, "nginx.conf:2"); result.LeftOut != nil || len(lines) != 1 {
				t.Errorf("%s with %s, accepted: %q", text, pattern, lines)
			}
		}
		for _, pattern := range []string{"*.rules", "*/rules.conf", empty + "/*.conf", empty + "/*/rules/*.conf"} {
			if result, lines := importWithInclude(t, text, pattern); result.LeftOut != nil || len(lines) > 0 {
				t.Errorf("%s with %s: %q", text, pattern, lines)
			}
		}
	}
}

func TestOnlyMissingIncludesThatMayHaveRulesOrServersAreNamed(t *testing.T) {
	root := t.TempDir()
	must.Succeed(t, os.Symlink("gone", filepath.Join(root, "link")))
	for _, test := range []struct {
		text, path string
		notes      int
	}{
		{"@", "modules-enabled/*.conf", 0},
		{"@", root + "/etc/nginx/modules-enabled/*.conf", 0},
		{"@", root + "/usr/share/nginx/modules/*.conf", 0},
		{"events { @ }", "gone/*.conf", 0},
		{"http { @ }", "mime.types", 0},
		{"http { server { root /srv; @ } }", "snippets/php.conf", 0},
		{"http { @ }", "sites.conf", 1},
		{"http { @ }", "modules/*.conf", 1},
		{"http { @ }", root + "/*/site.conf", 1},
	} {
		if _, lines := importWithInclude(t, test.text+mqttStream, test.path); len(lines) != test.notes {
			t.Errorf("%s with %s: %q", test.text, test.path, lines)
		}
	}
}

func TestADumpNeedsNoDirectories(t *testing.T) {
	const dump = "# configuration file /etc/nginx/nginx.conf:\nstream { @ server { " + mqttServer + " } }"
	if result, lines := importWithInclude(t, dump, "gone/*.conf"); result.LeftOut != nil || len(lines) > 0 {
		t.Errorf("%q", lines)
	}
}
