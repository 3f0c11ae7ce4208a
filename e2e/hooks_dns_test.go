package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestHookServersAreReachedDuringADNSOutage(t *testing.T) {
	t.Parallel()
	at := newInternet(t, "hooknames", 1).hosts[0]
	server := at.listen("10.78.0.1:9000")
	at.resolve("10.78.0.1 hooks.test\n")
	e := at.prepare(newCluster(t), hooking("exhook: {}", &provider{addr: "hooks.test:9000"}))
	e.launch()
	reconnect := func() { // closes the connection, so that mqedge connects again
		t.Helper()
		server.SetDeadline(time.Now().Add(patience()))
		c, err := server.Accept()
		must.Succeed(t, err)
		c.Close()
	}
	reconnect()
	at.resolve("")
	for !strings.Contains(e.stderr.String(), "endpoint's name cannot be resolved") {
		reconnect()
	}
	reconnect()
}
