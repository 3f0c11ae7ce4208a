package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

// The limit holds this fleet only if its silent devices release their ciphers. The test is not parallel, because it needs the whole machine.
func TestLongAPublishingTLSFleetFillsTheMemoryLimitWithoutItsCiphers(t *testing.T) {
	if testrace.Enabled {
		testneed.Skip(t, "the race detector needs more memory than the limit")
	}
	const limit, devices = 28 << 20, 6500
	pki := newAuthority(t)
	e := newEdge(t, fmt.Sprintf(`
access_log: {path: ""}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, pki.server().yaml(), endpoints(startBroker(t).Addr())))
	e.cmd.Env = append(e.cmd.Env, fmt.Sprintf("GOMEMLIMIT=%d", limit), "GOMAXPROCS=2")
	e.launch()
	e.awaitReady()
	addr, before := e.addr("mqtt"), e.peak()

	var fleet []*device
	for i := range devices {
		fleet = append(fleet, mustConnect(t, addr, pki.trusting(), fmt.Sprint("device-", i)))
	}
	for _, d := range fleet {
		must.Succeed(t, d.publish("t/1", []byte("reading")))
		must.Succeed(t, d.ping())
	}
	must.Succeed(t, mustConnect(t, addr, pki.trusting(), "latecomer").ping())
	if grown := e.peak() - before; grown > limit {
		t.Errorf("the process grew by %d MiB, the limit is %d MiB", grown>>20, limit>>20)
	}
}
