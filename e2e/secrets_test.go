package e2e

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

// withSecrets takes the secret, working endpoints, and an address at which nothing listens, so that errors are reported too.
const withSecrets = `
log: {level: debug}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
  web:
    bind: 127.0.0.2:0
    protocol: http
    request_headers: {Authorization: %[1]s}
    routes: [{path: /api, upstream: web, request_headers: {X-Token: %[1]s}}]
upstreams:
  emqx:
    send_proxy: v2
    endpoints: %[2]s
    health:
      active: {type: mqtt, username: monitor, password: %[1]s}
      delivery: {username: monitor, password: %[1]s}
  web:
    endpoints: [%[3]s]
    health: {active: {type: http, path: /, authorization: %[1]s}}
gossip:
  bind: 127.0.0.1:0
  announce:
    - {service: emqx, address: %[3]s, check: {type: mqtt, username: monitor, password: %[1]s}}
`

func TestNoOutputOfARunningEdgeHasASecret(t *testing.T) {
	t.Parallel()
	nodes, _ := startNodesForInit(t, broker.Options{})
	dead := deadAddress(t)
	withSecrets := testkey.Add(withSecrets, testkey.File(t))
	e := start(t, fmt.Sprintf(withSecrets, "hush-1", endpoints(nodes...), dead))
	e.awaitVerdicts("emqx", "passes", len(nodes))
	e.configure(fmt.Sprintf(withSecrets, "hush-2", endpoints(nodes...), dead))

	outputs := make(map[string]string)
	for _, command := range []string{"reload", "status", "events", "members", "refused"} {
		outputs[command] = e.command(command)
	}
	for _, command := range []string{"check", "doctor"} {
		out, errs, _ := run(t, command, e.path("mqedge.yaml"))
		outputs[command] = out + errs
	}
	page := func(path string) string {
		response := must.Value(http.Get("http://" + e.admin + path))(t)
		defer response.Body.Close()
		return string(must.Value(io.ReadAll(response.Body))(t))
	}
	for _, path := range regexp.MustCompile(`/metrics|/api/v1/[a-z/]+`).FindAllString(page("/api/v1/"), -1) {
		outputs[path] = page(path)
	}
	outputs["the log"] = e.stdout.String() + e.stderr.String()

	if !strings.Contains(outputs["/api/v1/config"], "monitor") {
		t.Error("the index of the API did not lead to the configuration")
	}
	for name, output := range outputs {
		if strings.Contains(output, "hush-") {
			t.Errorf("%s has a secret:\n%s", name, output)
		}
	}
}
