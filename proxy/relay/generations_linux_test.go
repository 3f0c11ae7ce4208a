package relay

import (
	"net"
	"net/netip"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// keepCopy keeps a socket open, as a child process does between fork and exec. The function that it returns ends the connection, and
// epoll has the event for that when it returns.
func keepCopy(t *testing.T, fd int) (hangUp func()) {
	copied, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		t.Error(err)
	}
	t.Cleanup(func() { unix.Close(copied) })
	return func() { unix.Shutdown(copied, unix.SHUT_RDWR) }
}

// giveSlot gives the socket of a coroutine its slot, and returns that.
func giveSlot(t *testing.T, c *Conn) slotSide {
	if err := c.socket.loop.register(&c.socket, false); err != nil {
		t.Error(err)
	}
	return slotSide{c.socket.slot, c.socket.side}
}

// checkUnaffected lets a closed socket cause an event in the slot that c takes from it. Then it waits for a later event of c itself, whose
// peer has to answer a byte.
func checkUnaffected(t *testing.T, c *Conn, slot slotSide, hangUp func()) {
	if got := giveSlot(t, c); got != slot {
		t.Errorf("the new socket has the slot %v, want %v", got, slot)
	}
	hangUp()
	c.Write([]byte("?"))
	awaitEvent(t, c)
	if c.socket.peerEnded || c.socket.failed {
		t.Error("the end of the closed socket was taken for that of the new one")
	}
}

func answerAByte(t *testing.T, c net.Conn) {
	t.Helper()
	must.Value(c.Read(make([]byte, 1)))(t)
	must.Value(c.Write([]byte("!")))(t)
}

func TestAnEventOfAClosedPairDoesNotReachTheNextClient(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{})
	passes(t, g.client, g.server, "up")
	checked := make(chan struct{})
	addr, stop := serveInCoroutines(t, g.relay, func(c *Conn) {
		defer close(checked)
		defer c.Close()
		closed := g.pair.(*loopPair)
		hangUp := keepCopy(t, int(closed.sides[client].fd))
		closed.setReason("test", nil)
		closed.finish()
		checkUnaffected(t, c, slotSide{closed.slot, client}, hangUp)
	})
	defer stop()
	answerAByte(t, dialled(t, addr))
	within(t, checked, "the new client got no event")
}

func TestAnEventOfAnAbandonedEndpointDoesNotReachTheNextOne(t *testing.T) {
	t.Parallel()
	abandoned := netip.MustParseAddrPort(testport.Listen(t).Addr().String())
	g := newSetupRig(t, func(c, u *Conn) {
		giveSlot(t, c)
		first, err := c.Dial(abandoned, DialOptions{})
		if err != nil {
			t.Error(err)
			return
		}
		slot, hangUp := giveSlot(t, first), keepCopy(t, first.socket.fd)
		first.Close()
		checkUnaffected(t, u, slot, hangUp)
	})
	answerAByte(t, g.server)
	within(t, g.added, "the next endpoint got no event")
	passes(t, g.client, g.server, "up")
}
