package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// With the default limits, clients that stall in any phase of their setup do not keep others from being served. Here they never time out.
func TestLongSoakStalledClientsDoNotAffectOthers(t *testing.T) {
	t.Parallel()
	stalled, others := soakSize(400, 2000), soakSize(20, 100)
	pki, b := newAuthority(t), startBrokerWith(t, broker.Options{})
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, handshake_timeout: 1h, mqtt: {connect_timeout: 1h}, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(b.Addr())))
	addr, config := e.addr("mqtts"), pki.trusting()
	served := mustConnect(t, addr, config, "served")
	serveOthers := func() (cost time.Duration) {
		began := cpuTime(t, e)
		for i := range others {
			d := mustConnect(t, addr, config, fmt.Sprint("other-", i))
			must.Succeed(t, served.ping())
			d.leave()
		}
		return cpuTime(t, e) - began
	}
	before := serveOthers()

	phases := []func(){
		func() { dial(t, addr) },
		func() { dial(t, addr).Write([]byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")) },
		func() { dialTLS(t, addr, config) },
		func() { dialTLS(t, addr, config).Write(testmqtt.Connect("stalled", 60)[:9]) },
	}
	for i := range stalled {
		phases[i%len(phases)]()
	}
	e.awaitMetric(`mqedge_connections_half_open{listener="mqtts"}`, float64(stalled))
	if during := serveOthers(); during > before+time.Second {
		t.Errorf("%d clients took %v of CPU time beside stalled ones, and %v without", others, during, before)
	}
	e.awaitMetric(`mqedge_connections_half_open{listener="mqtts"}`, float64(stalled))
}
