package e2e

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

func TestAWebServerAmongTheEndpointsLosesNoClient(t *testing.T) {
	t.Parallel()
	web := startRawFake(t, "127.0.0.1:0", func(c net.Conn) {
		c.Read(make([]byte, 100))
		io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
	})
	broker := startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{balance: least_conn, health: {passive: {fail_timeout: 1h}}, endpoints: %s}`, endpoints(web.address(), broker.address())))
	crowd(t, e, 100)
	if n := e.endpoint("emqx", web.address()).Failures; n > 5 {
		t.Errorf("%d clients went to the web server, want 3 and those that came at the same time", n)
	}
	e.awaitLog("endpoint is down", web.address(), "it looks like HTTP")
}

func TestLongAHangingNodeIsEjectedBeforeItsClientTimesOutAndRestored(t *testing.T) {
	t.Parallel()
	var hung atomic.Bool
	hung.Store(true)
	node := startRawFake(t, "127.0.0.1:0", func(c net.Conn) {
		if hung.Load() {
			io.Copy(io.Discard, c)
			return
		}
		acknowledge(c)
	})
	other := startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{balance: round_robin, health: {passive: {fail_timeout: 1s}}, endpoints: %s}`, endpoints(node.address(), other.address())))
	crowd(t, e, 2) // one of them tries the hanging node first
	if got := e.endpoint("emqx", node.address()); !got.Ejected {
		t.Errorf("the hanging node: %+v", got)
	}
	hung.Store(false)
	eventually(t, func() string {
		if got := e.endpoint("emqx", node.address()); !got.Up {
			return fmt.Sprintf("not restored: %+v", got)
		}
		return ""
	})
}
