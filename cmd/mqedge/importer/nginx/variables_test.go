package nginx

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestVariablesThatContainThemselvesDoNotKeepTheImportBusy(t *testing.T) {
	var text strings.Builder
	text.WriteString("stream { map $ssl_preread_server_name $a { default $a; ")
	for i := range 1000 {
		fmt.Fprintf(&text, "n%d.example.com $a; ", i)
	}
	text.WriteString("} server { listen 443; ssl_preread on; proxy_pass $a; } server { listen 1883; proxy_pass 10.0.0.1:1883; } }")
	result, err := importText(t, text.String(), convert.Options{})
	must.Succeed(t, err)
	if len(result.Config.Listeners) != 1 || !strings.Contains(fmt.Sprint(result.Notes), "has too many possible values") {
		t.Errorf("%s\n%v", result.YAML, result.Notes)
	}
}

func TestVariablesLeadWhereTheyDoInNginx(t *testing.T) {
	const users = "map $mqtt_preread_username $v { default emqx1; "
	for block, want := range map[string]string{
		"geo $n { default 1; 10.0.0.0/8 2; } map $server_port $v { default emqx$n; }": "{source: 10.0.0.0/8, upstream: emqx2}",
		users + "~^tenant-b/ emqx2; }": "{username: tenant-b/*, upstream: emqx2}",
		users + "00:1b:44 emqx2; }":    "00:1b:44, upstream: emqx2}",
		users + "~*^GW- emqx2; }":      "[gw-*, Gw-*, gW-*, GW-*]",
		users + "Meter emqx2; }":       "nginx ignores case",
		users + `guest ""; }`:          "{username: guest, refuse: true}",
	} {
		result, err := importText(t, "stream { upstream emqx1 { server 10.0.0.1:1883; } upstream emqx2 { server 10.0.0.2:1883; } "+
			block+" server { listen 1883; mqtt_preread on; proxy_pass $v; } }", convert.Options{Accept: []string{convert.AcceptAll}})
		if err != nil {
			t.Errorf("%s: %v", block, err)
		} else if got := fmt.Sprintf("%s%v", result.YAML, result.Notes); !strings.Contains(strings.ReplaceAll(got, "'", ""), want) {
			t.Errorf("%s: no %q in\n%s", block, want, got)
		}
	}
}
