package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// These tests imitate large hosts with GOMAXPROCS.

const fewerLoops = "the memory limit reduces the number of event loops"

func TestManyCoresDoNotUseUpASmallMemoryLimit(t *testing.T) {
	t.Parallel()
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, endpoints(startBroker(t).Addr())))
	e.cmd.Env = append(e.cmd.Env, "GOMAXPROCS=128", "GOMEMLIMIT=64MiB")
	e.launch()
	e.awaitReady()
	for i := range 10 {
		must.Succeed(t, mustConnect(t, e.addr("mqtt"), nil, fmt.Sprint("device-", i)).ping())
	}
	if _, exists := e.metrics()[`mqedge_relay_connections{loop="8"}`]; exists {
		t.Error("there is more than one loop for each 8 MiB")
	}
	e.awaitLog("INFO", fewerLoops, "loops=8", "cores=128", "1024.0 MiB")
	e.hup()
	if n := strings.Count(e.stderr.String(), fewerLoops); n != 1 {
		t.Errorf("after a reload, the log says %d times that there are fewer loops, want once", n)
	}
}

func TestLongQuietDevicesAreServedBesideBusyLoopsScrapesCollectionsAndAnUpgrade(t *testing.T) {
	const consumers = 2 // They fill two cores, so the test does not run in parallel with others.
	e := newUpgradable(t, fmt.Sprintf(`
listeners:
  devices: {bind: 127.0.0.1:0, upstream: emqx}
  backend: {bind: 127.0.0.1:0, upstream: flood}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
  flood: {send_proxy: "off", endpoints: %s}
`, endpoints(startBroker(t).Addr()), endpoints(startFake(t, floodWithMessages).address())))
	e.cmd.Env = append(e.cmd.Env, "GOMAXPROCS=16")
	e.launch()
	e.awaitReady()
	quiet := mustConnect(t, e.addr("devices"), nil, "quiet")

	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range consumers {
		c := dial(t, e.addr("backend"))
		must.Succeed(t, c.SetDeadline(time.Time{}))
		must.Value(c.Write(testmqtt.Connect(fmt.Sprint("consumer-", i), 0)))(t)
		context.AfterFunc(ctx, func() { c.Close() })
		beside.Go(func() {
			_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{c}, make([]byte, 1<<20))
			if ctx.Err() == nil {
				t.Errorf("consumer %d was disconnected: %v", i, err)
			}
		})
	}
	eventually(t, func() string {
		must.Succeed(t, quiet.ping())
		if used := e.usedLoops(); used <= consumers {
			return fmt.Sprintf("%d loops have clients, want one for each client", used)
		}
		return ""
	})
	for _, path := range []string{"/metrics", "/debug/pprof/heap?gc=1"} {
		beside.Go(func() {
			for ctx.Err() == nil {
				e.request("GET", path, "")
			}
		})
	}
	expectPingsWithoutTimers(t, quiet)
	e.upgrade()
	expectPingsWithoutTimers(t, quiet)
	if strings.Contains(e.stderr.String(), fewerLoops) {
		t.Error("the log reports fewer loops, although there is one for each core")
	}
}

// floodWithMessages accepts a client and sends it tiny messages in large writes, which cost mqedge far more than the test.
func floodWithMessages(c net.Conn) {
	messages := bytes.Repeat([]byte("\x30\x03\x00\x01t"), 200_000)
	_, err := c.Write([]byte("\x20\x02\x00\x00"))
	for err == nil {
		_, err = c.Write(messages)
	}
}

func (e *edge) usedLoops() (n int) {
	for series, clients := range e.metrics() {
		if strings.HasPrefix(series, "mqedge_relay_connections{") && clients > 0 {
			n++
		}
	}
	return n
}
