package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// limited runs mqedge with a memory limit. Clients have an hour to send CONNECT.
func limited(t *testing.T, limit string) *edge {
	t.Helper()
	node := startBroker(t)
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, max_half_open: 10000, mqtt: {connect_timeout: 1h}}
  other: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, endpoints(node.Addr())))
	e.cmd.Env = append(e.cmd.Env, "GOMEMLIMIT="+limit)
	e.launch()
	e.awaitReady()
	return e
}

// fill connects clients that only begin a CONNECT until memory is short. A shortage would close silent ones sooner, on a busy host even before
// it is reported. Then each sends most of the rest, which is too small for the budget to refuse. That makes the shortage so large that no
// garbage collection ends it.
func fill(t *testing.T, e *edge) (hogs []net.Conn) {
	t.Helper()
	addr := e.addr("mqtt")
	for range 1000 { // about twice as many as mqedge accepts
		c := dial(t, addr)
		_, err := c.Write([]byte{packetConnect})
		must.Succeed(t, err)
		hogs = append(hogs, c)
	}
	e.awaitMetric("mqedge_memory_pressure", 1)
	before := e.metrics()["mqedge_memory_used_bytes"]
	const size = 16 << 10
	rest := append(binary.AppendUvarint(nil, size), "\x00\x04MQTT\x04\x02\x00\x00\x3f\xf4"+strings.Repeat("x", size-13)...)
	for _, c := range hogs {
		c.SetDeadline(time.Now().Add(patience()))
		_, err := c.Write(rest)
		must.Succeed(t, err)
	}
	eventually(t, func() string {
		if grown := e.metrics()["mqedge_memory_used_bytes"] - before; grown < 5<<20 {
			return fmt.Sprintf("the packets take only %v bytes", grown)
		}
		return ""
	})
	return hogs
}

func TestLongUnderMemoryPressureOnlyExistingConnectionsAreServed(t *testing.T) {
	t.Parallel()
	e := limited(t, "48MiB")
	subscriber, publisher := mustConnect(t, e.addr("mqtt"), nil, "subscriber"), mustConnect(t, e.addr("other"), nil, "publisher")
	must.Succeed(t, subscriber.exchange([]byte("\x82\x08\x00\x01\x00\x03t/1\x00"), 0x90)) // SUBSCRIBE, SUBACK
	e.awaitMetric("mqedge_memory_limit_bytes", 48<<20)
	if m := e.metrics(); m["mqedge_memory_pressure"] != 0 || m["mqedge_memory_used_bytes"] == 0 {
		t.Errorf("before: %v used, pressure %v", m["mqedge_memory_used_bytes"], m["mqedge_memory_pressure"])
	}

	addrs := []string{e.addr("mqtt"), e.addr("other")}
	hogs := fill(t, e)
	e.awaitLog("WARN", "memory is short", "GOMEMLIMIT", "limit=\"48.0 MiB\"", "remedy")
	if status, body, err := e.request("GET", "/readyz", ""); err != nil || status != 503 || !strings.Contains(body, "memory is short") {
		t.Errorf("/readyz: %d %s %v", status, body, err)
	}
	if status, _, err := e.request("GET", "/livez", ""); err != nil || status != 200 {
		t.Errorf("/livez: %d %v", status, err)
	}
	if out, _, code := run(t, "status", "--admin", e.admin); code != 0 || !containsAll(out, []string{"NOT READY: memory is short"}) {
		t.Errorf("mqedge status: %d %s", code, out)
	}
	accepted := func() (n float64) {
		for _, listener := range []string{"mqtt", "other"} {
			n += e.metrics()[fmt.Sprintf(`mqedge_connections_accepted_total{listener=%q}`, listener)]
		}
		return n
	}
	before := accepted()
	var waiting []net.Conn
	for i, addr := range addrs {
		c := dial(t, addr) // the kernel accepts it
		_, err := c.Write(testmqtt.Connect(fmt.Sprintf("waiting-%d", i), 0))
		must.Succeed(t, err)
		waiting = append(waiting, c)
	}
	for range 50 {
		must.Succeed(t, publisher.publish("t/1", []byte("goes on")))
		subscriber.SetDeadline(time.Now().Add(patience()))
		kind, body, err := readPacket(subscriber.r)
		if err != nil || kind != packetPublish || !strings.HasSuffix(string(body), "goes on") {
			t.Fatalf("%#x %q %v", kind, body, err)
		}
	}
	for _, c := range waiting {
		c.SetReadDeadline(time.Now().Add(500 * time.Millisecond)) // long enough for a CONNACK
		if n, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a new client: %d bytes, %v", n, err)
		}
	}
	if after := accepted(); after != before {
		t.Errorf("%v were accepted", after-before)
	}

	for _, c := range hogs {
		c.Close()
	}
	for _, c := range waiting {
		c.SetDeadline(time.Now().Add(patience()))
		if _, err := c.Read(make([]byte, 1)); err != nil {
			t.Errorf("a client that waited: %v", err)
		}
	}
	e.awaitMetric("mqedge_memory_pressure", 0)
	e.awaitLog("INFO", "memory is no longer short", "after=")
	e.call("GET", "/readyz")
	must.Succeed(t, subscriber.ping())
}

func TestLongReloadAndExitWorkUnderMemoryPressure(t *testing.T) {
	t.Parallel()
	e := limited(t, "48MiB")
	hogs := fill(t, e)
	if !e.hup() {
		t.Error("the reload failed")
	}
	d := dial(t, e.addr("mqtt"))
	e.signal(syscall.SIGTERM)
	awaitClosed(t, d)
	awaitClosed(t, hogs[0])
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
