package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEndpointsFromTheDNSAreAddedToThoseOfTheFile(t *testing.T) {
	t.Parallel()
	names := startNameServer(t)
	first := startFake(t, acknowledge)
	port := portOf(t, first.address())
	written := startFakeAt(t, fmt.Sprintf("127.82.1.2:%d", port), acknowledge)
	second := startFakeAt(t, fmt.Sprintf("127.82.1.3:%d", port), acknowledge)
	names.set("127.0.0.1", "127.82.1.2")
	config := func(tries int) string {
		return fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx:
    balance: round_robin
    tries: %d
    endpoints: [{address: '%s', weight: 2}]
    dns: {name: emqx.example.com, port: %d, interval: 1s, resolver: '%s'}
`, tries, written.address(), port, names.LocalAddr())
	}
	e := start(t, config(3))
	e.awaitEndpoints("emqx", written.address(), first.address())
	if ep := e.endpoint("emqx", written.address()); ep.Source != "static" || ep.Weight != 2 {
		t.Errorf("an endpoint of the file that is also in the DNS: %+v", ep)
	}
	if ep := e.endpoint("emqx", first.address()); ep.Source != "dns" {
		t.Errorf("an endpoint from the DNS: %+v", ep)
	}
	clients := []*device{mustConnect(t, e.addr("mqtt"), nil, "1"), mustConnect(t, e.addr("mqtt"), nil, "2"), mustConnect(t, e.addr("mqtt"), nil, "3")}

	names.set() // an answer without addresses changes nothing
	e.awaitLog("emqx.example.com")
	e.reload(config(2))
	e.awaitEndpoints("emqx", written.address(), first.address())
	names.set("127.82.1.3")
	e.awaitEndpoints("emqx", written.address(), second.address())
	for _, d := range clients {
		must.Succeed(t, d.ping())
	}
}

func TestAClientThatFindsNoEndpointCausesANewDNSQuery(t *testing.T) {
	t.Parallel()
	names := startNameServer(t)
	node := startFake(t, acknowledge)
	port := portOf(t, node.address())
	names.set("127.82.2.2") // nothing listens there
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: "127.0.0.1:0", upstream: emqx}
upstreams:
  emqx:
    dns: {name: emqx.example.com, port: %d, interval: 1h, resolver: '%s'}
`, port, names.LocalAddr()))
	e.awaitEndpoints("emqx", fmt.Sprintf("127.82.2.2:%d", port))
	names.set("127.0.0.1")
	if _, err := connect(e.addr("mqtt"), nil, "first"); err == nil {
		t.Error("a client was accepted without an endpoint")
	}
	e.awaitEndpoints("emqx", node.address())
	mustConnect(t, e.addr("mqtt"), nil, "second")
}
