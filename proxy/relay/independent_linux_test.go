package relay

import (
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestADependentConnectionContinuesWithWhatWasUnread(t *testing.T) {
	t.Parallel()
	eachVariant(t, func(t *testing.T, v variant) {
		if v.dials {
			return // only connections of clients become independent for a while
		}
		r := newRelay(t, v.loops)
		defer running(t, r)()
		addr, stop := serveInCoroutines(t, r, func(c *Conn) {
			near := net.Conn(c)
			if v.tls != 0 {
				near = v.handshake(t, r, c)
			}
			alone, err := Independent(near)
			if err != nil {
				t.Error(err)
				return
			}
			go func() {
				request := make([]byte, len("request frames"))
				if _, err := io.ReadFull(alone, request); err != nil {
					t.Error(err)
				}
				back, conn, err := Dependent(alone, request[len("request "):])
				if err != nil {
					t.Error(err)
					return
				}
				r.Go(conn, func() {
					defer conn.Close()
					io.CopyBuffer(struct{ io.Writer }{back}, struct{ io.Reader }{back}, make([]byte, 3))
				})
			}()
		})
		defer stop()

		client, err := net.Dial("tcp", addr)
		must.Succeed(t, err)
		defer client.Close()
		client.SetDeadline(time.Now().Add(patience))
		if v.tls != 0 {
			client = v.peer(t, client, nil)
		}
		for _, c := range []struct{ send, want string }{{"request frames", "frames"}, {" and more", " and more"}} {
			_, err = io.WriteString(client, c.send)
			must.Succeed(t, err)
			got := make([]byte, len(c.want))
			if _, err := io.ReadFull(client, got); err != nil || string(got) != c.want {
				t.Fatalf("got %q, %v, want %q", got, err, c.want)
			}
		}
	})
}

func TestAConnectionThatWasResetBeforeItBecameIndependentKnowsItsPeer(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer running(t, r)()
	peers := make(chan net.Addr, 1)
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer close(peers)
		c.Write([]byte("x"))
		c.Read(make([]byte, 1)) // until the reset
		if alone, err := Independent(c); err == nil {
			peers <- alone.RemoteAddr()
			alone.Close()
		}
	})
	defer stop()
	client := dialled(t, addr)
	_, err := client.Read(make([]byte, 1))
	must.Succeed(t, err)
	client.SetLinger(0)
	client.Close()
	if got := <-peers; got == nil || got.String() != client.LocalAddr().String() {
		t.Errorf("the peer is %v, want %v", got, client.LocalAddr())
	}
}

func TestTheKernelKeepsLittleUnsentDataOfAnIndependentConnection(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer running(t, r)()
	limits := make(chan int, 1)
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer close(limits)
		if alone, err := Independent(c); err == nil {
			defer alone.Close()
			c.raw.Control(func(fd uintptr) {
				limit, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
				limits <- limit
			})
		}
	})
	defer stop()
	dialled(t, addr)
	if got := <-limits; got != unsentLimitOutsideLoop {
		t.Errorf("the limit is %d", got)
	}
}
