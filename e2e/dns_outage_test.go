package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestLongClientsAreServedDuringADNSOutage(t *testing.T) {
	t.Parallel()
	n := newInternet(t, "names", 2)
	at, node := n.hosts[0], n.hosts[1]
	startInstanceBy(t, node.command(os.Args[0]), node.brokerAddr)
	hosts := strings.TrimSuffix(node.brokerAddr, ":1883") + " emqx.test\n"
	at.resolve(hosts)
	e := at.prepare(newCluster(t), `
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, endpoints: [{address: "emqx.test:1883"}]}
`)
	e.launch()
	e.awaitReady()
	serveUntil := func(log string) { // connects clients until the log has this text
		t.Helper()
		eventually(t, func() string {
			if by := at.serves(e, 1); by["emqx.test:1883"] != 1 {
				t.Fatalf("a client was served by %v", by)
			}
			if !strings.Contains(e.stderr.String(), log) {
				return fmt.Sprintf("the log lacks %q", log)
			}
			return ""
		})
	}
	serveUntil("serving")
	at.resolve("")
	serveUntil("endpoint's name cannot be resolved")
	for range 20 {
		serveUntil("")
	}
	if n := strings.Count(e.stderr.String(), "name cannot be resolved"); n != 1 {
		t.Errorf("%d lines in the log, want one for the outage", n)
	}
	at.resolve(hosts)
	serveUntil("endpoint's name can be resolved again")
}
