package e2e

import (
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAClosedLogDoesNotStopTheProcess(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := newEdge(t, `
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: `+endpoints(node.address())+`}
`)
	r, w, err := os.Pipe()
	must.Succeed(t, err)
	e.cmd.Stderr = w
	copied := make(chan struct{})
	go func() { io.Copy(e.stderr, r); close(copied) }()
	e.launch()
	w.Close()
	e.awaitReady()
	device := mustConnect(t, e.addr("mqtt"), nil, "stays")
	defer device.Close()

	r.Close() // as if the log collector died
	<-copied
	for range 3 {
		e.signal(syscall.SIGHUP) // each reload logs a line
	}
	eventually(t, func() string {
		if e.metrics()[`mqedge_reloads_total{result="ok"}`] < 1 {
			return "the reload has not ended"
		}
		return ""
	})
	mustConnect(t, e.addr("mqtt"), nil, "comes").Close()
}
