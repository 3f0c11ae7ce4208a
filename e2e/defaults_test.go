package e2e

import (
	"fmt"
	"io"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestATemporaryRefusalHasNoConnackUnlessTheFileAsksForOne(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(`
listeners:
  closes: {bind: 127.0.0.1:0, upstream: emqx}
  answers: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {temporary_refusals: connack}}
  routes: {bind: 127.0.0.1:0, routes: [{client_id: other, upstream: emqx}]}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(deadAddress(t))))
	const serverUnavailable = "\x20\x02\x00\x03"
	for listener, want := range map[string]string{"closes": "", "answers": serverUnavailable, "routes": serverUnavailable} {
		c := dial(t, e.addr(listener))
		_, err := c.Write(testmqtt.Connect("device", 60))
		must.Succeed(t, err)
		if got, err := io.ReadAll(c); string(got) != want || err != nil {
			t.Errorf("listener %s: the client got %x, %v; want %x", listener, got, err, want)
		}
	}
}

// The silent clients would keep their places for the whole test if only their timeout ended them. A limit that they do not reach
// must not change that.
func TestLongSilentClientsDoNotLockADeviceOut(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, max_half_open: 20000, mqtt: {connect_timeout: 1h}}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
	e.limitOpenFiles(256)
	e.launch()
	e.awaitReady()
	for range 300 {
		dial(t, e.addr("mqtt"))
	}
	must.Succeed(t, mustConnect(t, e.addr("mqtt"), nil, "device").ping())
}
