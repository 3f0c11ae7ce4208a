package relay

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// occupy gives the loop manyCoroutines, which wait until the returned function is called or the test ends.
func (g *stormRig) occupy() (release func()) {
	var conns []*Conn
	running := 0
	for range manyCoroutines {
		c := &Conn{socket: socket{fd: -1, slot: -1, loop: g.loop}}
		conns = append(conns, c)
		g.loop.setups.Add(1)
		g.loop.relay.Go(c, func() {
			running++
			c.Park()
			running--
		})
	}
	g.runUntil(func() bool { return running == manyCoroutines })
	release = func() {
		for _, c := range conns {
			c.Abort()
		}
		g.runUntil(func() bool { return running == 0 })
	}
	g.t.Cleanup(release)
	return release
}

// connectPostponed adds a client that has sent nothing, and checks that its setup does not begin although the turn is free.
func (g *stormRig) connectPostponed(name string) (*net.TCPConn, *Conn) {
	g.t.Helper()
	outer, c := g.accept(g.devices)
	g.setUp(c, name)
	g.loop.turn(nil)
	if c.socket.coroutine != nil {
		g.t.Error("the setup of a silent client has begun in a storm")
	}
	return outer, c
}

func TestASilentClientInAStormDelaysNobodyAndIsServedWhenItSends(t *testing.T) {
	t.Parallel()
	g := newStormRig(t, true)
	g.occupy()
	outer, c := g.connectPostponed("slow")
	g.connectDevices("a b")
	g.runUntil(func() bool { return g.open == 1 })
	sendHello(outer, "slow")
	g.awaitEvent(c, unix.POLLIN)
	g.expect("a b slow")
}

// The limits and timeouts of the listener apply only from then on.
func TestThePostponedSetupOfASilentClientBegins(t *testing.T) {
	t.Parallel()
	for name, happen := range map[string]func(g *stormRig, endStorm func()){
		"after the maximum wait":         func(g *stormRig, _ func()) { g.loop.wokeAt = g.loop.wokeAt.Add(maxSilentWait) },
		"before the budget is exhausted": func(g *stormRig, _ func()) { allow(g.loop.relay, 100) },
		"when the storm is over":         func(_ *stormRig, endStorm func()) { endStorm() },
	} {
		t.Run(name, func(t *testing.T) {
			g := newStormRig(t, true)
			endStorm := g.occupy()
			outer, c := g.connectPostponed("silent")
			if due := g.loop.nextDue(); due != g.loop.now+1 {
				t.Errorf("at tick %d the loop would sleep until tick %d", g.loop.now, due)
			}
			happen(g, endStorm)
			g.runUntil(func() bool { return c.socket.awaitedEvents != 0 })
			outer.Close()
			g.expect("silent-ended")
		})
	}
}

func TestAPostponedClientEndsAtOnce(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(outer *net.TCPConn, c *Conn){
		"if it leaves":     func(outer *net.TCPConn, _ *Conn) { outer.Close() },
		"if it is aborted": func(_ *net.TCPConn, c *Conn) { c.Abort() },
	} {
		t.Run(name, func(t *testing.T) {
			g := newStormRig(t, true)
			g.occupy()
			end(g.connectPostponed("silent"))
			g.expect("silent-ended")
		})
	}
}
