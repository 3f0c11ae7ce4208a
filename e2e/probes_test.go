package e2e

import (
	"io"
	"net"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	dialling "github.com/mqedge/mqedge/proxy/dial"
	checks "github.com/mqedge/mqedge/proxy/probe"
)

func TestAStandInKeepsTheEdgesProbesFromItsTest(t *testing.T) {
	t.Parallel()
	node := startFake(t, func(c net.Conn) { io.WriteString(c, "served") })
	for _, version := range []byte{0, 1, 2} {
		d := dialling.Dialer{Proxy: version}
		for _, p := range []balancer.Prober{checks.TCP{Dialer: d}, checks.Ping{Dialer: d}, checks.MQTT{Dialer: d}, checks.HTTP{Dialer: d}} {
			if err := p.Probe(t.Context(), node.address()); err != nil {
				t.Errorf("%T with PROXY version %d: %v", p, version, err)
			}
		}
	}
	for _, header := range []string{"", "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n"} {
		c := dial(t, node.address())
		must.Value(c.Write(append([]byte(header), testmqtt.Connect("device", 60)...)))(t)
		must.Value(io.ReadFull(c, make([]byte, len("served"))))(t)
	}
	if node.came() != 2 {
		t.Errorf("%d clients were counted, want 2", node.came())
	}
}
