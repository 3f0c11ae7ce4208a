package relay

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/budget"
)

// stormHandshakeTime is how long a handshake takes on the clock of a stormRig. A queue is old after three of them.
const stormHandshakeTime = maxFIFOWait * 2 / 5

var errHandshakeBegun = errors.New("the handshake has begun")

// stormRig makes the turns of a loop in the goroutine of the test. Its clock advances only by handshakes, which end where they would sign.
type stormRig struct {
	t       *testing.T
	loop    *loop
	devices *Acceptor // stands for a listener
	early   bool      // Connections wait before their setup, and not within it.
	timeout time.Duration

	open   int               // setups that have not ended
	events []string          // The names of clients as their handshakes begin, or as they end with another error.
	errors map[string]error  // by client
	during map[string]func() // what happens during the handshake of a client
}

// eachWayToWait runs a test with connections that wait before their setup, and with those that wait within it.
func eachWayToWait(t *testing.T, test func(*testing.T, *stormRig)) {
	t.Parallel()
	for name, early := range map[string]bool{"before the setup": true, "within the setup": false} {
		t.Run(name, func(t *testing.T) { test(t, newStormRig(t, early)) })
	}
}

func newStormRig(t *testing.T, early bool) *stormRig {
	r := newRelay(t, 1)
	t.Cleanup(r.Close)
	l := r.loops[0]
	l.wokeAt = r.began
	return &stormRig{
		t: t, loop: l, devices: new(Acceptor), early: early, timeout: time.Minute,
		errors: make(map[string]error), during: make(map[string]func()),
	}
}

// accept returns both ends of a new connection of a listener.
func (g *stormRig) accept(listener *Acceptor) (*net.TCPConn, *Conn) {
	outer, inner := tcpPair(g.t)
	g.t.Cleanup(func() { outer.Close() })
	defer inner.Close()
	fd := must.Value(duplicate(must.Value(inner.SyscallConn())(g.t)))(g.t)
	g.loop.setups.Add(1)
	return outer, &Conn{socket: socket{fd: fd, slot: -1, loop: g.loop, acceptor: listener}}
}

// connect adds a client whose ClientHello has arrived.
func (g *stormRig) connect(listener *Acceptor, name string, alpn ...string) (*net.TCPConn, *Conn) {
	outer, c := g.accept(listener)
	sendHello(outer, name, alpn...)
	g.awaitEvent(c, unix.POLLIN)
	g.setUp(c, name)
	return outer, c
}

func (g *stormRig) connectDevices(names string) {
	for name := range strings.FieldsSeq(names) {
		g.connect(g.devices, name)
	}
}

// awaitEvent waits until the kernel has the event for c.
func (g *stormRig) awaitEvent(c *Conn, event int16) {
	testwait.Until(g.t, "an event of the socket", func() bool { return rawReady(c.socket.fd, event) })
}

func (g *stormRig) setUp(c *Conn, name string) {
	if g.early {
		c.ExpectHandshake()
	}
	g.open++
	deadline := g.loop.wokeAt.Add(g.timeout)
	g.loop.relay.Go(c, func() {
		c.SetDeadline(deadline)
		_, _, err := g.loop.relay.Handshake(c, &tls.Config{GetCertificate: g.begin}, nil)
		if !errors.Is(err, errHandshakeBegun) {
			g.events = append(g.events, name+"-ended")
			g.errors[name] = err
		}
		c.Close()
		g.open--
	})
}

// begin stands for the cryptography of a handshake.
func (g *stormRig) begin(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	g.events = append(g.events, hello.ServerName)
	g.loop.wokeAt = g.loop.wokeAt.Add(stormHandshakeTime)
	if f := g.during[hello.ServerName]; f != nil {
		f()
	}
	for began := time.Now(); time.Since(began) <= maxCoroutineShare; { // A real signature also ends the turn of the loop.
	}
	return nil, errHandshakeBegun
}

// runUntil makes turns until done returns true.
func (g *stormRig) runUntil(done func() bool) {
	g.t.Helper()
	for began := time.Now(); !done(); {
		if time.Since(began) > patience {
			g.t.Fatalf("the loop makes no progress after %v", g.events)
		}
		g.loop.readInbox() // The first turn then has the events of all new clients.
		g.loop.turn(g.loop.poller.poll(0))
	}
}

// expect runs all setups to their end, and checks what has happened.
func (g *stormRig) expect(want string) {
	g.t.Helper()
	g.runUntil(func() bool { return g.open == 0 })
	if got := strings.Join(g.events, " "); got != want {
		g.t.Errorf("the order is %q, want %q", got, want)
	}
	if n := len(g.loop.handshakes); n > 0 {
		g.t.Errorf("%d queues are left", n)
	}
	g.events = nil
}

// helloOnly is a client that stays connected, but sends nothing after its ClientHello.
type helloOnly struct{ net.Conn }

func (helloOnly) Read([]byte) (int, error) { return 0, io.EOF }

func sendHello(c net.Conn, name string, alpn ...string) {
	tls.Client(helloOnly{c}, &tls.Config{ServerName: name, NextProtos: alpn, CurvePreferences: []tls.CurveID{tls.X25519}}).Handshake()
}

func TestAYoungQueueServesTheOldestHandshakeAndAnOldOneTheNewest(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		g.connectDevices("a b c d e f")
		g.expect("a b c f e d")
		g.connectDevices("g h i")
		g.expect("g h i")
	})
}

func TestAClientThatArrivesInAStormOvertakesTheOldOnes(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		g.connectDevices("a b c d e f g")
		g.during["c"] = func() { g.connectDevices("late") }
		g.runUntil(func() bool { return g.open == 0 })
		if slices.Index(g.events, "late") > slices.Index(g.events, "e") {
			g.t.Errorf("the order is %v", g.events)
		}
	})
}

func TestASetupInProgressComesBeforeWaitingHandshakes(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		outer, c := g.accept(g.devices)
		g.loop.relay.Go(c, func() {
			defer c.Close()
			c.Read(make([]byte, 1))
			g.events = append(g.events, "CONNECT")
		})
		g.connectDevices("a b c d e")
		g.during["a"] = func() {
			outer.Write([]byte{0x10})
			g.awaitEvent(c, unix.POLLIN)
		}
		g.expect("a b CONNECT c e d") // b has its turn before the loop learns of the event.
	})
}

func TestASetupThatIsAlwaysRunnableDoesNotStopHandshakes(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		_, c := g.accept(g.devices)
		g.connectDevices("a b c")
		ended := false
		g.loop.relay.Go(c, func() {
			for g.open > 0 {
				c.socket.coroutine.makeRunnable()
				c.Park()
			}
			c.Close()
			ended = true
		})
		g.expect("a b c")
		g.runUntil(func() bool { return ended })
	})
}

func TestAClientThatLeavesTheQueueIsDiscardedAtOnce(t *testing.T) {
	for name, linger := range map[string]int{"close": -1, "reset": 0} {
		t.Run(name, func(t *testing.T) {
			eachWayToWait(t, func(_ *testing.T, g *stormRig) {
				g.connectDevices("a b c")
				outer, c := g.connect(g.devices, "impatient")
				g.connectDevices("d e")
				g.during["a"] = func() {
					outer.SetLinger(linger)
					outer.Close()
					g.awaitEvent(c, unix.POLLRDHUP)
				}
				g.expect("a b impatient-ended c e d")
			})
		})
	}
}

func TestAbortEndsTheWaitOfAHandshake(t *testing.T) {
	eachWayToWait(t, func(t *testing.T, g *stormRig) {
		g.connectDevices("a b c")
		_, c := g.connect(g.devices, "aborted")
		g.during["a"] = c.Abort
		g.expect("a b aborted-ended c")
		if err := g.errors["aborted"]; !errors.Is(err, net.ErrClosed) {
			t.Errorf("it ended with %v", err)
		}
	})
}

func TestTheDeadlineEndsTheWaitOfAHandshake(t *testing.T) {
	t.Parallel()
	g := newStormRig(t, false)
	g.connectDevices("a b c")
	g.timeout = stormHandshakeTime
	g.connectDevices("hurried")
	g.runUntil(func() bool { return g.open == 0 })
	if err := g.errors["hurried"]; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("it ended with %v, in the order %v", err, g.events)
	}
}

func TestAClientHelloThatMissesItsTurnWaitsForAnother(t *testing.T) {
	t.Parallel()
	g := newStormRig(t, true)
	outer, c := g.accept(g.devices)
	g.setUp(c, "slow")
	g.runUntil(func() bool { return c.socket.awaitedEvents != 0 }) // The setup of a silent client begins if nobody else waits.
	g.connectDevices("a b c d e")
	g.during["a"] = func() {
		sendHello(outer, "slow")
		g.awaitEvent(c, unix.POLLIN)
	}
	g.expect("a b c slow e d")
}

func TestHookConnectionsDoNotWaitBehindTheDevicesOfAnotherListener(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		g.connectDevices("a b c")
		g.connect(new(Acceptor), "hook")
		g.connectDevices("d e")
		g.expect("a hook b e d c")
	})
}

func TestHookConnectionsDoNotWaitBehindTheDevicesOfTheirOwnListener(t *testing.T) {
	eachWayToWait(t, func(_ *testing.T, g *stormRig) {
		g.devices.Expect(budget.SomeHooks)
		g.connectDevices("a b c")
		g.connect(g.devices, "hook", "h2")
		g.connectDevices("d e")
		g.expect("a hook b e d c")
	})
}

func TestWaitingHandshakesHaveNoCoroutines(t *testing.T) {
	t.Parallel()
	g := newStormRig(t, true)
	outer, silent := g.accept(g.devices)
	g.setUp(silent, "slow")
	g.connectDevices("a b c")
	_, ready := g.connect(g.devices, "d")
	g.during["b"] = func() {
		if silent.socket.coroutine != nil || ready.socket.coroutine != nil {
			t.Error("a connection waits with a coroutine")
		}
		sendHello(outer, "slow")
		g.awaitEvent(silent, unix.POLLIN)
	}
	g.expect("a b c slow d")
}

func TestTheAcceptorDoesNotWaitBehindHandshakes(t *testing.T) {
	eachWayToWait(t, func(t *testing.T, g *stormRig) {
		ln := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
		addr := ln.Addr().String()
		a := must.Value(g.loop.relay.Acceptor(ln.(*net.TCPListener)))(t)
		stopped := false
		go a.Run(func() {
			if c, err := a.Accept(); err == nil {
				g.events = append(g.events, "accepted")
				c.Close()
			}
			stopped = true
		})
		g.runUntil(func() bool { return a.loopListener.socket.awaitedEvents != 0 })
		g.connectDevices("a b c d e")
		g.during["a"] = func() {
			dialled(t, addr)
			g.awaitEvent(a.loopListener, unix.POLLIN)
		}
		g.expect("a b accepted c e d")
		g.runUntil(func() bool { return stopped })
	})
}
