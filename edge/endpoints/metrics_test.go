package endpoints

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/mqedge/mqedge/internal/test/testlog"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestOnlyMQTTChecksExportMismatches(t *testing.T) {
	var checks []*Check
	for _, kind := range []string{"mqtt", "http"} {
		c := newCheck(&testlog.Buffer{}, CheckSettings{Type: kind})
		c.options.Pool.Update(set("a:1", "b:1"))
		c.probers[0] = &answering{err: &probe.ProxyMismatch{Expects: true}}
		c.Probe(t.Context(), "a:1")
		checks = append(checks, c)
	}
	want := `# HELP mqedge_upstream_proxy_mismatch 1 while the mqtt health check finds that the setting send_proxy is wrong for the endpoint. Either the endpoint expects a PROXY header and gets none, or the endpoint gets a PROXY header that it does not expect.
# TYPE mqedge_upstream_proxy_mismatch gauge
mqedge_upstream_proxy_mismatch{endpoint="a:1",upstream="emqx"} 1
mqedge_upstream_proxy_mismatch{endpoint="b:1",upstream="emqx"} 0
`
	if err := testutil.CollectAndCompare(NewCollector(func() []*Check { return checks }), strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}
