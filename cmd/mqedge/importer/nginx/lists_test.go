package nginx

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestACopiedDenyListIsLooser(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"rules": "deny 192.0.2.1;", "friends": "allow 192.0.2.1; deny all;", "banned": "# None yet.", "ones": "192.0.2.1 1;",
		"nowhere": `192.0.2.1 "";`, "blocked-geo": "geo $listed { 192.0.2.1 1; }", "netblocks": "192.0.2.1 0;",
		"office": "allow 192.0.2.1; deny 0.0.0.0/0;",
	} {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	must.Succeed(t, os.Mkdir(filepath.Join(dir, "server_blocks"), 0o700))
	const geo = "geo $listed { default 0; include DIR/ones; } "
	for text, looser := range map[string]bool{
		"stream { server { include DIR/rules; " + mqttServer + " } }":                true,
		"stream { server { " + mqttServer + " } include DIR/rul*; }":                 true,
		"stream { server { include DIR/banned; " + mqttServer + " } }":               true,
		"stream { server { include DIR/deny-*; " + mqttServer + " } }":               true,
		"stream { server { include DIR/block-ips*; " + mqttServer + " } }":           true,
		"http { server { location /mqtt { include DIR/rules; " + toBroker + " } } }": true,
		"http { include DIR/rules; " + proxyingSite("") + " }":                       true,
		geo + proxyingSite("if ($listed) { return 403; }"):                           true,
		"include DIR/blocked-geo; " + proxyingSite("if ($listed) { return 403; }"):   true,
		routedStream("geo $to { default a; include DIR/nowhere; }", "listen 1883;"):  true,

		"stream { server { include DIR/friends; " + mqttServer + " } }":                                     false,
		"http { include DIR/rules; " + proxyingSite("allow all;") + " }":                                    false,
		"http { include DIR/rules; server { " + toHTTPS + " } }":                                            false,
		"stream { server { include DIR/office; " + mqttServer + " } }":                                      false,
		"http { include DIR/server_blocks/*.conf; " + proxyingSite("") + " }":                               false,
		"geo $listed { default 1; include DIR/netblocks; } " + proxyingSite("if ($listed) { return 403; }"): false,
		"include DIR/blocked-geo; " + proxyingSite(""):                                                      false,
		geo + proxyingSite("if ($listed = 0) { return 403; }"):                                              false,
	} {
		result := must.Value(importText(t, strings.ReplaceAll(text, "DIR", dir), convert.Options{Accept: []string{convert.AcceptAll}}))(t)
		said := strings.Join(result.Messages(false), "\n")
		differs := result.Ports[0].Served == convert.Differently
		if strings.Contains(said, isLooser) != looser || differs != looser || strings.Count(said, "does not see later changes") != 1 {
			t.Errorf("want one note, and looser: %t, for\n%s\ngot %s\n%v", looser, text, said, result.Ports)
		}
	}
}

func TestACopiedDenyListDoesNotLeaveOutARedirect(t *testing.T) {
	list := filepath.Join(t.TempDir(), "list")
	must.Succeed(t, os.WriteFile(list, []byte("192.0.2.1 1;"), 0o600))
	text := "http { geo $listed { include " + list + "; } server { if ($listed) { return 403; } " + toHTTPS + " } }"
	golden.Ports(t, must.Value(importText(t, text, convert.Options{}))(t), "80 differently without updates of this list", "later changes")
}
