package proxy

import (
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestARefusedClientIsFoundByItsNode(t *testing.T) {
	for name, code := range map[string]byte{"wrong password": 0x86, "server busy": 0x89} {
		t.Run(name, func(t *testing.T) {
			e := newEndpoint(t, answersOnce([]byte{0x20, 3, 0, code, 0}))
			r := newRig(t, settings(MQTT))
			r.pool.Update([]balancer.Endpoint{{Addr: e.addr, Node: "node2"}})
			sends(connects("dev-7")["5"])(t, r.dial(t))
			ofNode := refused.Filter{Endpoint: "node2"}
			testwait.Until(t, "the client is found", func() bool { return len(r.Refused(ofNode)) == 1 })
		})
	}
}
