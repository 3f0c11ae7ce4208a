package dial

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/relay"
)

const patience = 15 * time.Second

// listen returns a listener that is closed when the test ends. Connections wait in its queue until they are accepted.
func listen(t *testing.T, addr string) *net.TCPListener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	must.Succeed(t, err)
	t.Cleanup(func() { l.Close() })
	return l.(*net.TCPListener)
}

// reachFunc connects, resets the connection, and returns the addresses of its ends.
type reachFunc func(d *Dialer, addr string) (local, remote netip.AddrPort, err error)

func ends(c *Conn, err error) (local, remote netip.AddrPort, _ error) {
	if err != nil {
		return local, remote, err
	}
	defer c.Reset()
	return c.tcp.Local(), c.tcp.Peer(), nil
}

// eachWay runs a test for every method of a dialler that connects.
func eachWay(t *testing.T, test func(t *testing.T, reach reachFunc)) {
	for name, loops := range map[string]int{"Open in a loop": 1, "Open in a goroutine": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inSetup := setups(t, loops)
			test(t, func(d *Dialer, addr string) (local, remote netip.AddrPort, err error) {
				inSetup(func(r *relay.Relay, client *relay.Conn) {
					c, _, failed := d.Open(r, client, addr, nil)
					local, remote, err = ends(&c, failed)
				})
				return local, remote, err
			})
		})
	}
	t.Run("Dial", func(t *testing.T) {
		t.Parallel()
		test(t, func(d *Dialer, addr string) (_, _ netip.AddrPort, _ error) {
			return ends(d.Dial(t.Context(), addr, nil))
		})
	})
	t.Run("DialHTTP2", func(t *testing.T) {
		t.Parallel()
		r, err := relay.New(relay.RelayOptions{Loops: 1})
		must.Succeed(t, err)
		defer r.Close()
		test(t, func(d *Dialer, addr string) (_, _ netip.AddrPort, _ error) {
			return ends(d.DialHTTP2(t.Context(), r, addr))
		})
	})
}

// setups returns a function that runs f as the setup of a new client, and waits for it.
func setups(t *testing.T, loops int) func(f func(*relay.Relay, *relay.Conn)) {
	r, err := relay.New(relay.RelayOptions{Loops: loops})
	must.Succeed(t, err)
	front := listen(t, "127.0.0.1:0")
	addr := front.Addr().String()
	a, err := r.Acceptor(front)
	must.Succeed(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	work, done := make(chan func(*relay.Relay, *relay.Conn), 1), make(chan struct{}, 1)
	relayed, accepted := make(chan struct{}), make(chan struct{})
	go func() { defer close(relayed); r.Run(ctx) }()
	go func() {
		defer close(accepted)
		a.Run(func() {
			for c, err := a.Accept(); err == nil; c, err = a.Accept() {
				r.Go(c, func() { (<-work)(r, c); c.Close(); done <- struct{}{} })
			}
		})
	}()
	t.Cleanup(func() { a.Close(); <-accepted; cancel(); <-relayed })
	return func(f func(*relay.Relay, *relay.Conn)) {
		work <- f
		c, err := net.Dial("tcp", addr)
		must.Succeed(t, err)
		defer c.Close()
		<-done
	}
}
