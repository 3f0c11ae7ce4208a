package doctor

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestAnEMQXCheckOnTheWrongPortIsFound(t *testing.T) {
	t.Parallel()
	port := func(address string) uint16 { return netip.MustParseAddrPort(address).Port() }
	serve := func(status string) string {
		mux := http.NewServeMux()
		mux.HandleFunc(status, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "emqx is running") })
		s := httptest.NewServer(mux)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	// EMQX 4 has /status on its management port. Its dashboard responds with 404.
	management, dashboard, closed := serve("/status"), serve("/other"), testport.Reserve(t)
	for name, test := range map[string]struct{ endpoint, checked, want string }{
		"the management port":      {dashboard, management, ""},
		"the dashboard":            {management, dashboard, "404"},
		"a closed port":            {management, closed, "connection refused"},
		"an endpoint that is down": {closed, closed, ""},
	} {
		c := parse(t, fmt.Sprintf(`
listeners: {a: {bind: "127.0.0.1:0", protocol: tcp, upstream: emqx}}
upstreams: {emqx: {endpoints: [{address: %q, check_port: %d}], health: {active: {type: emqx}}}}
`, test.endpoint, port(test.checked)))
		h := new(Host)
		Ask(t.Context(), h, Options{Config: c})
		var got string
		for _, f := range findings("endpoints", c, h) {
			if strings.Contains(f.What, "the emqx check fails") && f.Severity == Error && strings.Contains(f.Why, "EMQX 4 (8081)") {
				got = f.Details[0]
			}
		}
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
