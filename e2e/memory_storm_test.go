package e2e

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
)

// paused is a connection whose client waits after the first answer of the server.
type paused struct {
	net.Conn
	goOn <-chan struct{}
	once sync.Once
}

func (p *paused) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	p.once.Do(func() { <-p.goOn })
	return n, err
}

// peak returns the maximum resident memory of the process.
func (e *edge) peak() int {
	e.t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", e.cmd.Process.Pid))
	must.Succeed(e.t, err)
	found := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status)
	if found == nil {
		e.t.Fatalf("no VmHWM in\n%s", status)
	}
	n, err := strconv.Atoi(string(found[1]))
	must.Succeed(e.t, err)
	return n << 10
}

// It is not parallel, because it needs the whole machine.
func TestLongSoakManyHandshakesStayWithinTheMemoryLimit(t *testing.T) {
	if testrace.Enabled {
		testneed.Skip(t, "the race detector needs more memory than the limit")
	}
	const limit = 48 << 20
	clients := soakSize(1200, 3000)
	pki, node := newAuthority(t), startFake(t, acknowledge)
	e := newEdge(t, fmt.Sprintf(`
access_log: {path: ""}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, handshake_timeout: 5m, mqtt: {connect_timeout: 5m}, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(node.address())))
	e.cmd.Env = append(e.cmd.Env, fmt.Sprintf("GOMEMLIMIT=%d", limit))
	e.launch()
	e.awaitReady()
	addr, before := e.addr("mqtt"), e.peak()

	goOn := make(chan struct{})
	results := make(chan map[fate]int, 1)
	go func() {
		results <- storm(t, clients, func(i int) (fate, net.Conn) {
			raw, err := dialer("127.0.0.1").Dial("tcp", addr)
			if err != nil {
				t.Error(err)
				return lost, nil
			}
			defer raw.Close()
			raw.SetDeadline(time.Now().Add(2 * patience()))
			c := tls.Client(&paused{Conn: raw, goOn: goOn}, pki.trusting())
			if _, err := c.Write(testmqtt.Connect(fmt.Sprintf("device-%d", i), 0)); err != nil {
				t.Error(err)
				return closed, nil
			}
			if kind, _, err := readPacket(bufio.NewReader(c)); err != nil || kind != packetConnack {
				t.Errorf("%#x %v", kind, err)
				return closed, nil
			}
			return served, nil
		})
	}()
	e.awaitLog("WARN", "memory is short")
	if grown := e.peak() - before; grown > limit {
		t.Errorf("the process grew by %d MiB while handshakes waited for their clients; the limit is %d MiB", grown>>20, limit>>20)
	}
	close(goOn)
	if fates := <-results; fates[served] != clients {
		t.Errorf("%v, want all %d served", fates, clients)
	}
	if grown := e.peak() - before; grown > limit {
		t.Errorf("the process grew by %d MiB, the limit is %d MiB", grown>>20, limit>>20)
	}
}
