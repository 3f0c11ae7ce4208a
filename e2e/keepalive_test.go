package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

const shortIdle = `
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, idle_timeout: %s}
upstreams:
  emqx: {endpoints: %s}
`

func TestAKeepaliveMultiplierClosesASilentClientBeforeTheIdleTimeout(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(shortIdle, "8s, mqtt: {keepalive_multiplier: 1.5}", endpoints(startFake(t, acknowledge).address())))
	began := time.Now()
	silent, err := introduce(dial(t, e.addr("mqtt")), "silent", 3)
	must.Succeed(t, err)
	lively, err := introduce(dial(t, e.addr("mqtt")), "lively", 3)
	must.Succeed(t, err)
	mustConnect(t, e.addr("mqtt"), nil, "idle") // It has no keepalive, so the idle timeout closes it.

	closed := make(chan time.Duration)
	go func() {
		awaitClosed(t, silent)
		closed <- time.Since(began)
	}()
	pings := time.NewTicker(200 * time.Millisecond)
	defer pings.Stop()
	for after := time.Duration(0); after == 0 || time.Since(began) < 6*time.Second; {
		select {
		case <-pings.C:
			must.Succeed(t, lively.ping())
		case after = <-closed:
			if after < 4500*time.Millisecond {
				t.Errorf("closed after %v, before 1.5 times the keepalive", after)
			}
		}
	}
	line := e.awaitAccess("mqtt_client_id", "silent")
	if line["reason"] != "keepalive_timeout" || line["mqtt_keepalive"] != 3.0 {
		t.Errorf("access log: %v", line)
	}
	if first := records(t, e.stdout.String())[0]; first["mqtt_client_id"] != "silent" {
		t.Errorf("another client was closed first: %v", first)
	}
	e.awaitMetric(`mqedge_connections_closed_total{listener="mqtt",reason="keepalive_timeout"}`, 1)
	must.Succeed(t, lively.ping())
}

func TestAClientWithoutKeepaliveHasTheIdleTimeout(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(shortIdle, "300ms", endpoints(startFake(t, acknowledge).address())))
	began := time.Now()
	d, err := introduce(dial(t, e.addr("mqtt")), "silent", 0)
	must.Succeed(t, err)
	awaitClosed(t, d)
	if after := time.Since(began); after < 300*time.Millisecond {
		t.Errorf("closed after %v", after)
	}
	e.awaitMetric(`mqedge_connections_closed_total{listener="mqtt",reason="idle_timeout"}`, 1)
}
