package e2e

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

func TestAnImportRelaxesAHashOnlyIfItHasSeenTheWholeCluster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		others []string
		flag   string
		strict bool
	}{
		"a cluster":     {nil, "--ask", false},
		"offline":       {nil, "--ask=false", true},
		"a dead broker": {[]string{deadAddress(t)}, "--ask", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			servers := append(startOnHosts(t, broker.Options{}, 2, 3), c.others...)
			config, said := importAsking(t, deadAddress(t), servers, "hash $mqtt_preread_clientid;", c.flag, "--protocol", "mqtt")
			if strings.Contains(config, "hash_strict: true") != c.strict || strings.Contains(config, "retry: false") != c.strict {
				t.Errorf("want a strict hash without retries: %t\n%s\n%s", c.strict, said, config)
			}
		})
	}
}
