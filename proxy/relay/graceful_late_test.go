package relay

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// These tests pause the portable implementation between its decision to close and its last writes, as a busy host does. An event loop has no
// write deadlines: it tries each write in the turn in which it decides.

func eachPortable(t *testing.T, f func(t *testing.T, g *rig, p *portablePair)) {
	for _, v := range variants {
		if v.loops > 0 {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{Follow: new(mqtt.Follower)})
			f(t, g, g.pair.(*portablePair))
		})
	}
}

// sendDuringPause sends the bytes that make the graceful close due, and lets no write to dst begin until its time has passed.
func (p *portablePair) sendDuringPause(t *testing.T, from net.Conn, dst connLayers, s string) {
	t.Helper()
	must.Succeed(t, dst.conn.raw.Write(func(uintptr) bool { // Other writes wait for this function.
		_, err := io.WriteString(from, s)
		must.Succeed(t, err)
		testwait.Until(t, "the graceful close is due", func() bool { return p.gracefulState.deadline() == 0 })
		p.interrupt(time.Unix(1, 0))
		return true
	}))
}

func TestTheClientGetsTheEndOfItsPacketAfterAPauseOfTheHost(t *testing.T) {
	t.Parallel()
	for name, final := range map[string]string{"with a final packet": bye, "without a final packet": ""} {
		t.Run(name, func(t *testing.T) {
			eachPortable(t, func(t *testing.T, g *rig, p *portablePair) {
				packet := publish(0, "in two pieces")
				g.pass(t, g.server, g.client, packet[:4])
				p.CloseGracefully("drained", []byte(final), time.Hour)
				p.sendDuringPause(t, g.server, p.client, packet[4:])
				expectLast(t, g.client, packet[4:]+final)
				expectLast(t, g.server, "")
				g.leave(t, "drained", final)
			})
		})
	}
}

func TestTheEndpointGetsTheEndOfAnExchangeAfterAPauseOfTheHost(t *testing.T) {
	t.Parallel()
	eachPortable(t, func(t *testing.T, g *rig, p *portablePair) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pass(t, g.client, g.server, pubrec)
		g.pass(t, g.server, g.client, pubrel)
		p.CloseGracefully("drained", []byte(bye), time.Hour)
		p.sendDuringPause(t, g.client, p.upstream, pubcomp)
		expectLast(t, g.server, pubcomp)
		expectLast(t, g.client, bye)
		g.leave(t, "drained", bye)
	})
}
