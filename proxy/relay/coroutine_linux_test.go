package relay

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// serveInCoroutines has each connection to the address served by f.
func serveInCoroutines(t *testing.T, r *Relay, f func(*Conn)) (addr string, stop func()) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	addr = ln.Addr().String()
	a, err := r.Acceptor(ln.(*net.TCPListener))
	must.Succeed(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		a.Run(func() {
			for {
				c, err := a.Accept()
				if err != nil {
					if !errors.Is(err, net.ErrClosed) {
						t.Error(err)
					}
					return
				}
				r.Go(c, func() { f(c) })
			}
		})
	}()
	return addr, func() { a.Close(); <-ended }
}

// dialBy dials from the coroutine of c, in its loop or outside.
func dialBy(c *Conn, outside bool, to netip.AddrPort, o DialOptions) (*Conn, error) {
	if !outside {
		return c.Dial(to, o)
	}
	return c.DialWith(func(ctx context.Context) (*Conn, error) { return Dial(ctx, to, o) })
}

func TestACoroutineReadsWritesAndDialsAsBlockingCodeDoes(t *testing.T) {
	t.Parallel()
	for _, outside := range []bool{false, true} {
		for _, loops := range []int{0, 1} {
			r := newRelay(t, loops)
			stopped := running(t, r)
			endpoint, err := net.Listen("tcp", "127.0.0.1:0")
			must.Succeed(t, err)
			go func() {
				for {
					c, err := endpoint.Accept()
					if err != nil {
						return
					}
					go func() { io.Copy(c, c); c.Close() }()
				}
			}()
			to, o := netip.MustParseAddrPort(endpoint.Addr().String()), DialOptions{Deadline: time.Now().Add(patience)}
			addr, stop := serveInCoroutines(t, r, func(c *Conn) {
				defer c.Close()
				word := make([]byte, 5)
				if _, err := io.ReadFull(c, word); err != nil {
					t.Error(err)
				}
				u, err := dialBy(c, outside, to, o)
				if err != nil {
					t.Error(err)
					return
				}
				defer u.Close()
				u.Write(word)
				if _, err := io.ReadFull(u, word); err != nil {
					t.Error(err)
				}
				c.Write(word)
			})
			c := dialled(t, addr)
			for _, piece := range []string{"he", "llo"} {
				c.Write([]byte(piece))
			}
			got := make([]byte, 5)
			if _, err := io.ReadFull(c, got); err != nil || string(got) != "hello" {
				t.Errorf("outside %v, %d loops: %q, %v", outside, loops, got, err)
			}
			if n, err := c.Read(got); n > 0 || err != io.EOF {
				t.Errorf("after the end: %d, %v", n, err)
			}
			stop()
			endpoint.Close()
			stopped()
		}
	}
}

func TestADeadlineEndsTheWaitOfACoroutine(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	stopped := running(t, r)
	result := make(chan error, 1)
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		c.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
		_, err := c.Read(make([]byte, 1))
		c.Close()
		result <- err
	})
	dialled(t, addr)
	if err := <-result; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%v", err)
	}
	stop()
	stopped()
}

func TestAbortEndsEveryWaitOfACoroutine(t *testing.T) {
	t.Parallel()
	hole := netip.MustParseAddrPort(testport.BlackHole(t))
	waits := map[string]func(c *Conn) error{
		"a read": func(c *Conn) error { _, err := c.Read(make([]byte, 1)); return err },
		"a dial": func(c *Conn) error {
			_, err := c.Dial(hole, DialOptions{})
			return err
		},
		"a dial outside of the loop": func(c *Conn) error {
			_, err := c.DialWith(func(ctx context.Context) (*Conn, error) { <-ctx.Done(); return nil, ctx.Err() })
			return err
		},
		"a write": func(c *Conn) error {
			for {
				if _, err := c.Write(make([]byte, 1<<20)); err != nil {
					return err
				}
			}
		},
	}
	for what, wait := range waits {
		r := newRelay(t, 1)
		stopped := running(t, r)
		begun := make(chan *Conn, 1)
		result := make(chan error, 1)
		addr, stop := serveInCoroutines(t, r, func(c *Conn) {
			begun <- c
			err := wait(c)
			if again := wait(c); again == nil {
				t.Errorf("%s: after it another wait succeeds", what)
			}
			c.Close()
			result <- err
		})
		dialled(t, addr)
		(<-begun).Abort()
		if err := <-result; err == nil {
			t.Errorf("%s: no error", what)
		}
		stop()
		stopped()
	}
}

func TestCoroutinesAreReusedAndLeaveNoGoroutinesBehind(t *testing.T) {
	r := newRelay(t, 1)
	stopped := running(t, r)
	before := runtime.NumGoroutine() + 2 // the loops may not have begun
	var served atomic.Int32
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		io.Copy(c, c)
		c.Close()
		served.Add(1)
	})
	for range 4 {
		var all []*net.TCPConn
		for range 50 {
			all = append(all, dialled(t, addr))
		}
		for _, c := range all {
			c.Write([]byte("x"))
			if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
				t.Fatal(err)
			}
			c.Close()
		}
	}
	stop()
	testwait.Until(t, "as many goroutines as before", func() bool { return runtime.NumGoroutine() <= before })
	if n := served.Load(); n != 200 {
		t.Errorf("%d of 200 were served", n)
	}
	stopped()
}

func TestAConnectionKnowsItsAddresses(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	stopped := running(t, r)
	type ends struct{ peer, local netip.AddrPort }
	got := make(chan ends, 1)
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		got <- ends{c.Peer(), c.Local()}
		c.Close()
	})
	c := dialled(t, addr)
	if e := <-got; e.peer.String() != c.LocalAddr().String() || e.local.String() != addr {
		t.Errorf("peer %s, local %s; dialled %s from %s", e.peer, e.local, addr, c.LocalAddr())
	}
	stop()
	stopped()
}

func TestAbortAtTheEndOfRunInGoroutineDoesNotWaitAgain(t *testing.T) {
	t.Parallel()
	r := newRelay(t, 1)
	defer r.Close()
	l := r.loops[0]
	c := &Conn{socket: socket{fd: -1, slot: -1, loop: l}}
	ended := make(chan struct{})
	r.active.Add(1)
	l.setups.Add(1)
	proceed := make(chan struct{})
	l.startCoroutine(c, func() {
		c.socket.coroutine.runInGoroutine(func(context.Context) { <-proceed })
		close(ended)
	})
	l.runCoroutines() // it waits for its helper
	close(proceed)
	testwait.Until(t, "the helper has ended", func() bool { // Both messages are read before the coroutine is continued.
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.inbox) > 0
	})
	c.Abort()
	l.readInbox()
	l.runCoroutines()
	select {
	case <-ended:
	default:
		t.Error("the coroutine waits for ever")
	}
	for len(l.idleCoroutines) > 0 {
		l.stopOldestIdle()
	}
}
