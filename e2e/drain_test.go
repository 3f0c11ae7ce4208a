package e2e

import (
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestDuringTheDelayOfAShutdownClientsAreServedButTheEdgeIsNotReady(t *testing.T) {
	t.Parallel()
	e := start(t, draining(t, "{delay: 1h, over: 1s, deadline: 2h}", endpoints(startFake(t, acknowledge).address())))
	addr := e.addr("mqtt")
	e.signal(syscall.SIGTERM)
	eventually(t, func() string {
		if status, body, err := e.request("GET", "/readyz", ""); err != nil || status != 503 || body != "draining\n" {
			return fmt.Sprintf("/readyz: %d %q %v", status, body, err)
		}
		return ""
	})
	if out, errs, code := run(t, "health", "--admin", e.admin); code != 1 || !containsAll(errs, []string{"draining"}) {
		t.Errorf("mqedge health: %d %s%s", code, out, errs)
	}
	late, err := connect(addr, nil, "late")
	if err != nil {
		t.Fatalf("during the delay a client was refused: %v", err)
	}
	defer late.Close()
	if status, body, _ := e.request("POST", "/api/v1/reload", ""); status != 422 || !containsAll(body, []string{"shutting down"}) {
		t.Errorf("a reload while draining: %d %s", status, body)
	}
	e.signal(syscall.SIGTERM)
	awaitClosed(t, late)
	e.exit()
}

func TestSIGTERMDrains(t *testing.T) {
	t.Parallel()
	const clients, delay, over = 20, time.Second, time.Second
	node := startFake(t, acknowledge)
	e := start(t, draining(t, fmt.Sprintf("{delay: %v, over: %v, deadline: 30s}", delay, over), endpoints(node.address())))
	addr := e.addr("mqtt")

	closed := make(chan time.Time, clients)
	for i := range clients {
		d := mustConnect(t, addr, nil, fmt.Sprintf("client-%d", i))
		go func() {
			io.Copy(io.Discard, d)
			closed <- time.Now()
			d.Close()
		}()
	}
	termed := time.Now()
	e.signal(syscall.SIGTERM)

	// After the delay it accepts no more connections and closes the open ones one after the other.
	for i := range clients {
		at := (<-closed).Sub(termed)
		if earliest := delay + over*time.Duration(i)/(clients+1); at < earliest {
			t.Errorf("connection %d of %d was closed after %v, before its time of %v", i+1, clients, at, earliest)
		}
		if i > 0 {
			continue
		}
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
			t.Error("still accepts connections")
		}
	}
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if line := e.awaitAccess("mqtt_client_id", "client-0"); line["reason"] != "shutdown" {
		t.Errorf("access log: %v", line)
	}
	served := 0
	for _, line := range records(t, e.stdout.String()) {
		if line["mqtt_client_id"] != nil {
			served++
		}
	}
	if served != clients {
		t.Errorf("%d clients in the access log, want %d", served, clients)
	}
}

func TestStuckConnectionsAreClosedAtTheDeadline(t *testing.T) {
	t.Parallel()
	flood := startFake(t, func(c net.Conn) {
		go io.Copy(io.Discard, c)
		c.Write([]byte{0x20, 2, 0, 0}) // CONNACK
		io.Copy(c, stream(1))
	})
	e := start(t, draining(t, "{over: 100ms, deadline: 300ms}", endpoints(flood.address())))
	deaf := dial(t, e.addr("mqtt"))
	_, err := deaf.Write(testmqtt.Connect("deaf", 0))
	must.Succeed(t, err)
	bytes, since := 0, time.Now()
	eventually(t, func() string { // until the edge is blocked in a write
		if now := e.listener("mqtt").BytesOut; now == 0 || now != bytes {
			bytes, since = now, time.Now()
		}
		if time.Since(since) < time.Second {
			return "bytes still move"
		}
		return ""
	})
	termed := time.Now()
	e.signal(syscall.SIGTERM)
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	if took := time.Since(termed); took < 300*time.Millisecond {
		t.Errorf("it ended after %v, before the deadline of 300ms", took)
	}
	e.awaitLog("drain.deadline reached")
}

func TestADialInProgressDoesNotDelayTheExit(t *testing.T) {
	t.Parallel()
	e := start(t, draining(t, "{over: 100ms, deadline: 1s}", endpoints(testport.BlackHole(t))))
	c := dial(t, e.addr("mqtt"))
	_, err := c.Write(testmqtt.Connect("waits", 0)) // the edge now dials for up to an hour
	must.Succeed(t, err)
	eventually(t, func() string {
		if len(fetch[[]connectionState](e, "/api/v1/connections?client_id=waits")) == 0 {
			return "the CONNECT has not been read"
		}
		return ""
	})
	e.signal(syscall.SIGTERM)
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestASecondSIGTERMExitsAtOnce(t *testing.T) {
	t.Parallel()
	for _, first := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		node := startFake(t, acknowledge)
		e := start(t, draining(t, "{over: 5m, deadline: 10m}", endpoints(node.address())))
		clients := crowd(t, e, 3)
		e.signal(first)
		e.awaitLog("draining")
		e.signal(syscall.SIGTERM)
		if code := e.exit(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		for _, d := range clients {
			awaitClosed(t, d)
		}
	}
}

func TestTheCommandStopDoesNotCountAsASignal(t *testing.T) {
	t.Parallel()
	command := func(e *edge) { e.call("POST", "/api/v1/stop") }
	signal := func(e *edge) { e.signal(syscall.SIGTERM) }
	for name, steps := range map[string][2]func(*edge){"after SIGTERM": {signal, command}, "before SIGTERM": {command, signal}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := start(t, draining(t, "{over: 1s, delay: 1h}", endpoints(startFake(t, acknowledge).address())))
			d := mustConnect(t, e.addr("mqtt"), nil, "stays")
			steps[0](e)
			e.awaitLog("msg=draining")
			steps[1](e)
			e.signal(syscall.SIGHUP) // Its log line shows that the process still handles signals.
			e.awaitLog("reload failed")
			must.Succeed(t, d.ping())
			e.signal(syscall.SIGINT) // Unlike another SIGTERM, it cannot be merged with one that is still pending.
			expectExit(e, 0)
		})
	}
}

func TestADrainWithoutConnectionsEndsAtOnce(t *testing.T) {
	t.Parallel()
	e := start(t, draining(t, "{over: 5m, deadline: 10m}", endpoints(deadAddress(t))))
	e.signal(syscall.SIGINT)
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}
