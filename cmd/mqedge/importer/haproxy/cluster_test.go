package haproxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyTheWholeClientIDOfAClusterGetsTheOrdinaryHash(t *testing.T) {
	const (
		clientID = "req.payload(0,0),mqtt_field_value(connect,client_identifier)"
		servers  = "\n server a a:1883\n server b b:1883\n"
	)
	for name, c := range map[string]struct {
		rule, route            string
		cluster, strict, retry bool
	}{
		"stick on":                {rule: "stick on " + clientID, cluster: true, retry: true},
		"balance hash":            {rule: "balance hash " + clientID, cluster: true, retry: true},
		"no cluster":              {rule: "stick on " + clientID, strict: true},
		"a part of the id":        {rule: "stick on " + clientID + ",field(1,-)", cluster: true, strict: true},
		"another key":             {rule: "stick on src", cluster: true, strict: true},
		"another strict upstream": {rule: "stick on " + clientID, route: "use_backend other if { src 10.0.0.0/8 }", cluster: true},
	} {
		file := filepath.Join(t.TempDir(), "haproxy.cfg")
		text := "frontend mqtt\n bind :1883\n " + c.route + "\n default_backend emqx\nbackend emqx\n " + c.rule + servers +
			"backend other\n balance source" + servers
		must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
		o := convert.Options{Complete: func(*configs.Config, map[string]string) convert.Findings {
			return convert.Findings{OneCluster: map[string]bool{"emqx": c.cluster}}
		}}
		result := must.Value(Import([]string{file}, o))(t)
		if result.Config.Upstreams["emqx"].HashStrict != c.strict || result.Config.Listeners["mqtt"].MQTT.Retry != c.retry {
			t.Errorf("%s: want hash_strict: %t and retry: %t\n%s", name, c.strict, c.retry, result.YAML)
		}
		if notes := strings.Join(result.Messages(false), "\n"); strings.Contains(notes, "ordinary hash") == c.strict {
			t.Errorf("%s: want a note about the ordinary hash: %t\n%s", name, !c.strict, notes)
		}
	}
}
