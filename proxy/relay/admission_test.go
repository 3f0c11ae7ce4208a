package relay

import (
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
)

// counting is an acceptor that counts whom it took and echoes what they send.
type counting struct {
	relay    *Relay
	acceptor *Acceptor
	addr     string
	taken    atomic.Int32
	ended    chan struct{}
}

func newCounting(t *testing.T, loops int) *counting {
	t.Helper()
	a := &counting{relay: newRelay(t, loops), ended: make(chan struct{})}
	stopped := running(t, a.relay)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	a.addr = ln.Addr().String()
	a.acceptor, err = a.relay.Acceptor(ln.(*net.TCPListener))
	must.Succeed(t, err)
	t.Cleanup(stopped)
	return a
}

func (a *counting) run() {
	go func() {
		defer close(a.ended)
		a.acceptor.Run(func() {
			for {
				c, err := a.acceptor.Accept()
				if err != nil {
					return
				}
				a.taken.Add(1)
				a.relay.Go(c, func() {
					defer c.Close()
					io.Copy(c, c)
				})
			}
		})
	}()
}

func (a *counting) close(t *testing.T) {
	t.Helper()
	a.acceptor.Close()
	select {
	case <-a.ended:
	case <-time.After(patience):
		t.Fatal("the acceptor did not end")
	}
}

func answered(t *testing.T, c net.Conn) {
	t.Helper()
	_, err := c.Write([]byte("x"))
	must.Succeed(t, err)
	_, err = io.ReadFull(c, make([]byte, 1))
	must.Succeed(t, err)
}

// allow leaves files for n more connections.
func allow(r *Relay, n int64) {
	b := r.Budget()
	b.Update(func() budget.Measurement {
		return budget.Measurement{
			Limit: budget.Amount{Memory: budget.Unlimited, Files: 1024},
			Free:  budget.Amount{Memory: budget.Unlimited, Files: 2*n + int64(b.Starting())},
		}
	})
}

// wanted waits until an acceptor asks the budget for a measurement.
func wanted(t *testing.T, r *Relay) {
	t.Helper()
	select {
	case <-r.Budget().Wanted():
	case <-time.After(patience):
		t.Fatal("no acceptor wants to take more")
	}
}

func TestAcceptorsAcceptNoMoreThanAllowedAndOthersStayConnected(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1, 2} {
		a := newCounting(t, loops)
		a.run()
		before := dialled(t, a.addr)
		answered(t, before)
		allow(a.relay, 0)
		var clients []net.Conn
		for range 7 { // the kernel queues them; an acceptor that waited for one already takes no notice before the next
			clients = append(clients, dialled(t, a.addr))
		}
		wanted(t, a.relay)
		first := a.taken.Load()
		for allowed := int32(2); allowed <= 4; allowed += 2 {
			allow(a.relay, 2)
			answered(t, clients[allowed-1])
			answered(t, before)
			if n := a.taken.Load() - first; n != allowed {
				t.Errorf("%d loops: %d were taken, want %d", loops, n, allowed)
			}
		}
		allow(a.relay, 100)
		for _, c := range clients {
			answered(t, c)
			c.Close()
		}
		before.Close()
		a.close(t)
	}
}

func TestStartingCountsConnectionsUntilTheyAreRelayed(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		a := newCounting(t, loops)
		a.run()
		var clients []net.Conn
		for range 3 {
			c := dialled(t, a.addr)
			answered(t, c)
			clients = append(clients, c)
		}
		if n := a.relay.Budget().Starting(); n != 3 {
			t.Errorf("%d loops: %d are starting, want 3", loops, n)
		}
		a.close(t)
		for _, c := range clients {
			c.Close()
		}
		testwait.Until(t, "no connection is starting", func() bool { return a.relay.Budget().Starting() == 0 })
	}
}

func TestAnAcceptorThatMayAcceptNothingEndsWhenItIsClosed(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		a := newCounting(t, loops)
		allow(a.relay, 0)
		a.run()
		c := dialled(t, a.addr)
		wanted(t, a.relay)
		a.close(t)
		if n, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%d loops: %d bytes, %v; it should be gone", loops, n, err)
		}
		if a.taken.Load() != 0 {
			t.Errorf("%d loops: it was taken", loops)
		}
	}
}

func TestASuspendedAcceptorLeavesConnectionsInTheQueue(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		a := newCounting(t, loops)
		a.run()
		before := dialled(t, a.addr)
		answered(t, before)
		file, err := a.acceptor.File()
		must.Succeed(t, err)
		other, err := net.FileListener(file)
		must.Succeed(t, err)
		file.Close()
		a.acceptor.Suspend()
		var clients []net.Conn
		for range 5 {
			clients = append(clients, dialled(t, a.addr))
		}
		for range 3 { // as another process that has the socket
			c, err := other.Accept()
			must.Succeed(t, err)
			c.Close()
		}
		other.Close()
		answered(t, before)
		if n := a.taken.Load(); n > 2 {
			t.Errorf("%d loops: %d were taken while it was suspended, want at most 1", loops, n-1)
		}
		a.acceptor.Continue()
		answered(t, clients[4])
		if n := a.taken.Load(); n != 3 {
			t.Errorf("%d loops: %d were taken, want all but those that the other one took", loops, n)
		}
		a.close(t)
	}
}

func TestAnAcceptorThatWaitsUsesTheReserveOnceItExpectsHooks(t *testing.T) {
	t.Parallel()
	for _, loops := range []int{0, 1} {
		a := newCounting(t, loops)
		defer a.relay.Budget().ReserveForHooks()()
		wanted(t, a.relay)
		allow(a.relay, 60) // less than the reserve
		a.run()
		c := dialled(t, a.addr)
		wanted(t, a.relay)
		if a.taken.Load() != 0 {
			t.Errorf("%d loops: a client got the reserve", loops)
		}
		a.acceptor.Expect(budget.OnlyHooks)
		answered(t, c)
		c.Close()
		a.close(t)
	}
}
