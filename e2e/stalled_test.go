package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/demo/broker"
	"github.com/mqedge/mqedge/internal/testmqtt"
)

// With the default limits, clients that stall in any phase of their setup do not keep others from being served. Here they never time out.
func TestStalledClientsDoNotAffectOthers(t *testing.T) {
	const stalled, others = 2000, 100
	pki, b := newAuthority(t), startBrokerWith(t, broker.Options{})
	e := start(t, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, handshake_timeout: 1h, mqtt: {connect_timeout: 1h}, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(b.Addr())))
	addr, config := e.addr("mqtts"), pki.trusting()
	served := mustConnect(t, addr, config, "served")
	median := func() time.Duration {
		var took []time.Duration
		for i := range others {
			began := time.Now()
			d := mustConnect(t, addr, config, fmt.Sprint("other-", i))
			if err := served.ping(); err != nil {
				t.Fatal(err)
			}
			took = append(took, time.Since(began))
			d.leave()
		}
		slices.Sort(took)
		return took[others/2] // On a busy host, single clients can take seconds.
	}

	before := median()
	phases := []func(){
		func() { dial(t, addr) },
		func() { dial(t, addr).Write([]byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")) },
		func() { dialTLS(t, addr, config) },
		func() { dialTLS(t, addr, config).Write(testmqtt.Connect("stalled", 60)[:9]) },
	}
	for i := range stalled {
		phases[i%len(phases)]()
	}
	e.awaitMetric(`mqedge_connections_half_open{listener="mqtts"}`, stalled)
	during := median()
	t.Logf("half of %d clients were served within %v, beside %d stalled ones in %v", others, before, stalled, during)
	if during > before+time.Second {
		t.Errorf("half of the clients were served within %v beside stalled ones, and within %v without", during, before)
	}
}
