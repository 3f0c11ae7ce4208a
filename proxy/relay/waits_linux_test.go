package relay

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestASetupKnowsForWhomItHasWaited(t *testing.T) {
	t.Parallel()
	const byClient, byEndpoint = 3 * time.Second, time.Second
	endpoint, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	t.Cleanup(func() { endpoint.Close() })
	go func() {
		for {
			c, err := endpoint.Accept()
			if err != nil {
				return
			}
			time.AfterFunc(byEndpoint, func() { c.Write([]byte("x")); c.Close() })
		}
	}()
	for _, loops := range []int{0, 1} {
		t.Run(fmt.Sprint(loops, " loops"), func(t *testing.T) {
			t.Parallel()
			r := newRelay(t, loops)
			stopped := running(t, r)
			waited, total := make(chan Waits, 1), make(chan time.Duration, 1)
			addr, stop := serveInCoroutines(t, r, func(c *Conn) {
				defer c.Close()
				began := time.Now()
				buf := make([]byte, 8)
				c.Read(buf)
				d, err := c.Dial(netip.MustParseAddrPort(endpoint.Addr().String()), DialOptions{})
				if err == nil {
					d.Read(buf)
					d.Close()
				}
				waited <- c.Waited()
				total <- time.Since(began)
			})
			client := dialled(t, addr)
			time.AfterFunc(byClient, func() { client.Write([]byte("x")) })
			// The client's time may have begun before the coroutine did.
			if w, all := <-waited, <-total; w.Peer < byClient/2 || w.Dialled < byEndpoint/2 || w.Peer+w.Dialled > all {
				t.Errorf("%+v of %v", w, all)
			}
			stop()
			stopped()
		})
	}
}
