package e2e

import (
	"strings"
	"testing"
)

func TestDeletingTheListWarnsUnlessAnEndpointIsAnnounced(t *testing.T) {
	t.Parallel()
	c, node := newCluster(t), startBroker(t)
	unlisted := c.section("") + `
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx:
    send_proxy: v2
    gossip: emqx
`
	listed := unlisted + "    endpoints: [" + node.Addr() + "]\n"
	e := c.prepare(listed)
	e.launch()
	e.awaitReady()
	const warning = "warning: upstream emqx has no endpoints"

	e.awaitStatus("ANNOUNCED", "no MEMBER") // The cell is the last before the table of members.
	e.configure(unlisted)
	e.wantOutput("reload", 0, warning)

	e.reload(listed)
	c.agent(node, mqttCheck)
	e.awaitStatus("ANNOUNCED", "yes MEMBER")
	e.configure(unlisted)
	if response := e.call("POST", "/api/v1/reload"); strings.Contains(response, warning) {
		t.Errorf("the reload warns although the endpoint is announced: %s", response)
	}
}
