package e2e

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestWithoutFreeDescriptorsClientsWaitAndTheAdminAddressAnswers(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
	e.limitOpenFiles(64)
	e.launch()
	e.awaitReady()
	addr := e.addr("mqtt")

	var open []net.Conn
	for i := range 100 {
		c := dial(t, addr) // the kernel accepts them
		_, err := c.Write(testmqtt.Connect(fmt.Sprintf("client-%d", i), 0))
		must.Succeed(t, err)
		open = append(open, c)
	}
	e.awaitLog("WARN", "open files are short", "LimitNOFILE")
	for range 10 { // each on a new connection
		if status, _, err := e.request("GET", "/livez", ""); err != nil || status != 200 {
			t.Errorf("/livez: %d %v", status, err)
		}
	}
	if status, body, err := e.request("GET", "/readyz", ""); err != nil || status != 503 || !strings.Contains(body, "open files are short") {
		t.Errorf("/readyz: %d %s %v", status, body, err)
	}

	const window = time.Second
	before := cpuTime(t, e)
	<-time.After(window)
	if used := cpuTime(t, e) - before; used > window/5 {
		t.Errorf("used %v of CPU time in %v without free descriptors", used, window)
	}
	for i, c := range open { // in order of arrival; each closes to make room for others
		if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
			t.Fatalf("client %d was not served: %v", i, err)
		}
		must.Succeed(t, c.Close())
	}
	e.awaitActive("mqtt", 0)
	e.awaitReadyz()
	if l := e.listener("mqtt"); len(l.Refused) != 0 {
		t.Errorf("refused %v", l.Refused)
	}
	if n := e.metrics()[`mqedge_accept_errors_total{listener="mqtt"}`]; n != 0 {
		t.Errorf("%v accept errors", n)
	}
}
