package relay

import (
	"io"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// countingKernel counts how often a socket that is watched already is registered again.
type countingKernel struct {
	hostKernel
	changes atomic.Int32
}

func (k *countingKernel) control(epoll, op, fd int, ev unix.EpollEvent) error {
	if op == unix.EPOLL_CTL_MOD {
		k.changes.Add(1)
	}
	return k.hostKernel.control(epoll, op, fd, ev)
}

// setupRig is a client whose coroutine dials an endpoint, runs a setup, and adds both sockets as a pair.
type setupRig struct {
	kernel         countingKernel
	client, server *net.TCPConn
	added          chan struct{} // closed after Add
}

// newSetupRig also checks, when the test ends, that every slot is free again, and only once.
func newSetupRig(t *testing.T, setup func(c, u *Conn)) *setupRig {
	g := &setupRig{added: make(chan struct{})}
	r := newRelay(t, 1)
	l := r.loops[0]
	l.kernel = &g.kernel
	stopped := running(t, r)
	far, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	addr, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer close(g.added)
		u, err := c.Dial(netip.MustParseAddrPort(far.Addr().String()), DialOptions{})
		if err == nil {
			setup(c, u)
			_, err = r.Add(c, u, Options{}, func(Result) {})
		}
		if err != nil {
			t.Error(err)
		}
	})
	g.client = dialled(t, addr)
	server, err := far.Accept()
	must.Succeed(t, err)
	g.server = server.(*net.TCPConn)
	g.client.SetDeadline(time.Now().Add(patience))
	g.server.SetDeadline(time.Now().Add(patience))
	t.Cleanup(func() {
		g.client.Close()
		g.server.Close()
		far.Close()
		stop()
		stopped()
		if len(l.free) != len(l.pairs) || len(l.sockets) > 0 {
			t.Errorf("%d of %d slots are free, and %d sockets are left", len(l.free), len(l.pairs), len(l.sockets))
		}
	})
	return g
}

// passes checks that text arrives unchanged.
func passes(t *testing.T, from io.Writer, to io.Reader, text string) {
	t.Helper()
	_, err := io.WriteString(from, text)
	must.Succeed(t, err)
	got := make([]byte, len(text))
	if _, err := io.ReadFull(to, got); err != nil || string(got) != text {
		t.Fatalf("got %q, %v; want %q", got, err, text)
	}
}

// awaitEvent registers c, and waits until the loop has taken an event for it from the kernel.
func awaitEvent(t *testing.T, c *Conn) {
	if err := c.socket.wait(toRead, 0); err != nil {
		t.Error(err)
	}
}

func TestASocketIsRegisteredOnceForItsSetupAndItsPair(t *testing.T) {
	t.Parallel()
	g := newSetupRig(t, func(c, u *Conn) {
		for _, side := range []*Conn{c, u} {
			awaitEvent(t, side)
			side.Read(make([]byte, 100))
		}
	})
	g.client.Write([]byte("?"))
	g.server.Write([]byte("!"))
	<-g.added
	passes(t, g.client, g.server, "up")
	passes(t, g.server, g.client, "down")
	if n := g.kernel.changes.Load(); n > 0 {
		t.Errorf("%d registrations were changed", n)
	}
}

func TestAReadAfterItsDeadlineDoesNotRegisterTheSocket(t *testing.T) {
	t.Parallel()
	g := newSetupRig(t, func(c, u *Conn) {
		for _, side := range []*Conn{u, c} { // The first read may have to wait for the loop's first tick.
			side.SetReadDeadline(time.Unix(1, 0))
			side.Read(make([]byte, 100))
		}
		if c.socket.slot >= 0 {
			t.Error("the client has a slot")
		}
	})
	<-g.added
	passes(t, g.client, g.server, "up")
	passes(t, g.server, g.client, "down")
	if n := g.kernel.changes.Load(); n > 0 {
		t.Errorf("%d registrations were changed", n)
	}
}

func TestBytesThatTheSetupLeftUnreadAreRelayed(t *testing.T) {
	t.Parallel()
	g := newSetupRig(t, func(c, _ *Conn) {
		awaitEvent(t, c)
		c.Read(make([]byte, len("first")))
	})
	g.client.Write([]byte("first, second"))
	got := make([]byte, len(", second"))
	if _, err := io.ReadFull(g.server, got); err != nil || string(got) != ", second" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestAnEndThatCameWithTheLastBytesOfTheSetupIsRelayed(t *testing.T) {
	t.Parallel()
	g := newSetupRig(t, func(c, _ *Conn) {
		for !c.socket.mustDrain {
			awaitEvent(t, c)
		}
		c.Read(make([]byte, 100))
	})
	g.client.Write([]byte("all"))
	g.client.CloseWrite()
	if got, err := io.ReadAll(g.server); err != nil || len(got) > 0 {
		t.Errorf("got %q, %v", got, err)
	}
	passes(t, g.server, g.client, "the other direction is still open")
}

func TestAPairDoesNotTakeTheEventsOfAnotherSocketOfItsCoroutine(t *testing.T) {
	t.Parallel()
	other, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer other.Close()
	g := newSetupRig(t, func(c, u *Conn) {
		awaitEvent(t, c)
		c.Read(make([]byte, 100))
		third, err := c.Dial(netip.MustParseAddrPort(other.Addr().String()), DialOptions{})
		if err != nil {
			t.Error(err)
			return
		}
		defer third.Close()
		l := c.socket.loop
		if err := l.register(&third.socket, false); err != nil {
			t.Error(err)
		}
		if p := new(loopPair); l.inheritSlot(p, [2]*socket{&c.socket, &u.socket}) != [2]bool{} || l.pairs[third.socket.slot] != nil {
			t.Error("the pair took the slot")
		}
	})
	g.client.Write([]byte("?"))
	<-g.added
	passes(t, g.server, g.client, "down")
}

func TestTheLocalAddressIsKnownUnlessTheListenerHasAWildcard(t *testing.T) {
	t.Parallel()
	for bind, known := range map[string]bool{"127.0.0.1:0": true, "0.0.0.0:0": false} {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		must.Succeed(t, err)
		must.Succeed(t, rawBind(fd, netip.MustParseAddrPort(bind).Addr()))
		if got := fixedLocalAddress(fd); (got != nil) != known || known && *got != rawLocal(fd) {
			t.Errorf("bound to %s: %v", bind, got)
		}
		unix.Close(fd)
	}
}
