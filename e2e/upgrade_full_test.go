package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestLongAnUpgradeOfAFullEdgeMovesItsClientsBeforeItAcceptsWaitingOnes(t *testing.T) {
	t.Parallel()
	const files, connected, waiting = 400, 120, 150
	e := newUpgradable(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, endpoints(startBroker(t).Addr())))
	e.limitOpenFiles(files)
	e.launch()
	e.awaitReady()
	var devices []*device
	for i := range connected {
		devices = append(devices, mustConnect(t, e.addr("mqtt"), nil, fmt.Sprint("connected-", i)))
	}
	for i := range waiting {
		must.Value(dial(t, e.addr("mqtt")).Write(testmqtt.Connect(fmt.Sprint("waiting-", i), 0)))(t)
	}
	e.awaitProblem("at_limit", "")

	e.upgrade()
	if line := e.awaitLog("msg=upgraded "); !strings.Contains(line, "draining=0") {
		t.Errorf("some connections have not moved: %s", line)
	}
	for _, d := range devices {
		must.Succeed(t, d.ping())
	}
}
