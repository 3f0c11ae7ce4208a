package relay

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

var (
	_ Follower = (*mqtt.Follower)(nil)
	_ Follower = (*ws.Follower)(nil)
)

// Packets of an exchange, and the final packet.
const (
	pubrec  = "\x50\x02\x00\x01"
	pubrel  = "\x62\x02\x00\x01"
	pubcomp = "\x70\x02\x00\x01"
	bye     = "\xe0\x02\x9d\x00"
)

func publish(qos int, body string) string {
	b := []byte{0x30 | byte(qos)<<1}
	n := len(body)
	for ; n >= 0x80; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return string(append(b, byte(n))) + body
}

// forEach runs f with a pair that is followed, in every way to carry it.
func forEach(t *testing.T, f func(t *testing.T, g *rig)) {
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			f(t, newRig(t, v, Options{Follow: new(mqtt.Follower)}))
		})
	}
}

// forEachImpatient is forEach with the real grace times.
func forEachImpatient(t *testing.T, f func(t *testing.T, g *rig)) {
	eachVariant(t, func(t *testing.T, v variant) {
		f(t, newRig(t, v.impatient(), Options{Follow: new(mqtt.Follower)}))
	})
}

// pass sends s from one end and awaits it at the other.
func (g *rig) pass(t *testing.T, from, to net.Conn, s string) {
	t.Helper()
	_, err := io.WriteString(from, s)
	must.Succeed(t, err)
	expect(t, to, s)
}

func expect(t *testing.T, c net.Conn, s string) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(patience))
	b := make([]byte, len(s))
	if n, err := io.ReadFull(c, b); err != nil || string(b) != s {
		t.Fatalf("got %q, %v, want %q", b[:n], err, s)
	}
}

// expectLast wants s and then a clean end.
func expectLast(t *testing.T, c net.Conn, s string) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(patience))
	if b, err := io.ReadAll(c); err != nil || string(b) != s {
		t.Fatalf("got %q, %v, want %q and the end", b, err, s)
	}
}

// nothing wants that c is sent nothing for a while, and no end.
func nothing(t *testing.T, c net.Conn) {
	t.Helper()
	if tc, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = tc.NetConn() // a timeout would break a tls.Conn for good
	}
	c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read %d, %v", n, err)
	}
}

// stuck waits until nothing has been relayed for a while, and returns the counts.
func (g *rig) stuck(t *testing.T) (fromClient, toClient uint64) {
	t.Helper()
	still := 0
	testwait.Until(t, "the transfer is stuck", func() bool {
		up, down := fromClient, toClient
		fromClient, toClient = g.pair.Bytes()
		if still++; up+down == 0 || up != fromClient || down != toClient {
			still = 0
		}
		<-time.After(10 * time.Millisecond)
		return still == 30
	})
	return fromClient, toClient
}

// leave closes both outer ends and checks the result.
func (g *rig) leave(t *testing.T, why Reason, final string) {
	t.Helper()
	g.client.Close()
	g.server.Close()
	res := g.wait(t)
	if res.Reason != why || res.Err != nil || res.ToClient != res.FromUpstream+uint64(len(final)) {
		t.Errorf("result %+v, want %s and %d final bytes", res, why, len(final))
	}
}

func TestAnIdlePairIsClosedAtOnce(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(0, "hello"))
		g.pass(t, g.client, g.server, publish(1, "hi"))
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		expectLast(t, g.client, bye)
		expectLast(t, g.server, "")
		g.leave(t, "drained", bye)
	})
}

func TestAGracefulCloseWithoutAFinalPacketEndsBetweenPackets(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		p := publish(0, "in two pieces")
		g.pass(t, g.server, g.client, p[:4])
		g.pair.CloseGracefully("drained", nil, time.Hour)
		g.pass(t, g.client, g.server, publish(0, "the client goes on"))
		io.WriteString(g.server, p[4:]+p)
		expectLast(t, g.client, p[4:])
		expectLast(t, g.server, "")
		g.leave(t, "drained", "")
	})
}

func TestTheFinalPacketWaitsForTheOneBeforeAndNothingFollowsIt(t *testing.T) {
	t.Parallel()
	for cut := 1; cut < 9; cut += 2 {
		forEach(t, func(t *testing.T, g *rig) {
			p := publish(0, "a packet")
			g.pass(t, g.server, g.client, p+p[:cut])
			g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
			nothing(t, g.client)
			g.pass(t, g.client, g.server, publish(0, "the client goes on")) // by when the loop has seen the request
			io.WriteString(g.server, p[cut:]+p+p[:3])
			expectLast(t, g.client, p[cut:]+bye)
			expectLast(t, g.server, "")
			g.leave(t, "drained", bye)
		})
	}
}

func TestAnOpenExchangeIsWaitedFor(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		nothing(t, g.client)
		g.pass(t, g.client, g.server, pubrec)
		g.pass(t, g.server, g.client, pubrel)
		io.WriteString(g.client, pubcomp)
		expectLast(t, g.server, pubcomp)
		expectLast(t, g.client, bye)
		g.leave(t, "drained", bye)
	})
}

func TestTheFinalPacketFollowsAnExchangeThatEndsWithinARead(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.client, g.server, publish(2, "exactly once"))
		g.pass(t, g.server, g.client, pubrec)
		g.pass(t, g.client, g.server, pubrel)
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		p := publish(0, "and on it goes")
		g.pass(t, g.client, g.server, p)
		io.WriteString(g.server, p+pubcomp+publish(2, "another")+p)
		expectLast(t, g.client, p+pubcomp+bye)
		g.leave(t, "drained", bye)
	})
}

func TestAfterTheWaitThePairIsClosedAtTheNextPacketBoundary(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pair.CloseGracefully("drained", []byte(bye), 200*time.Millisecond)
		expectLast(t, g.client, bye)
		expectLast(t, g.server, "")
		g.leave(t, "drained", bye)
	})
}

func TestWithinAPacketThatNeverEndsThereIsNoFinalPacket(t *testing.T) {
	t.Parallel()
	forEachImpatient(t, func(t *testing.T, g *rig) {
		p := publish(0, "never ends")
		g.pass(t, g.server, g.client, p[:5])
		g.pair.CloseGracefully("drained", []byte(bye), 100*time.Millisecond)
		expectLast(t, g.client, "")
		g.leave(t, "drained", "")
	})
}

func TestAfterAnInvalidServerStreamThereIsNoFinalPacket(t *testing.T) {
	t.Parallel()
	forEachImpatient(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, "\x30\xff\xff\xff\xff\xff")
		g.pass(t, g.server, g.client, publish(0, "goes on all the same"))
		g.pair.CloseGracefully("drained", []byte(bye), 0)
		expectLast(t, g.client, "")
		g.leave(t, "drained", "")
	})
}

func TestAfterAnInvalidClientStreamTheFinalPacketComesWhenTheWaitIsOver(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.client, g.server, "\x30\xff\xff\xff\xff\xff")
		g.pair.CloseGracefully("drained", []byte(bye), 100*time.Millisecond)
		expectLast(t, g.client, bye)
		g.leave(t, "drained", bye)
	})
}

func TestCloseEndsAGracefulClose(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		g.pair.CloseGracefully("rebalanced", []byte("not these"), 2*time.Hour)
		nothing(t, g.client)
		g.pair.Close("kicked")
		expectLast(t, g.client, "")
		g.leave(t, "drained", "")
	})
}

func TestTheShortestWaitCounts(t *testing.T) {
	t.Parallel()
	for _, maxWait := range []time.Duration{0, 200 * time.Millisecond} {
		forEach(t, func(t *testing.T, g *rig) {
			g.pass(t, g.server, g.client, publish(2, "exactly once"))
			g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
			nothing(t, g.client)
			g.pair.CloseGracefully("kicked", []byte("not these"), maxWait)
			expectLast(t, g.client, bye)
			expectLast(t, g.server, "")
			g.leave(t, "drained", bye)
		})
	}
}

func TestAShorterWaitCountsWithinAPacketThatNeverEnds(t *testing.T) {
	t.Parallel()
	forEachImpatient(t, func(t *testing.T, g *rig) {
		p := publish(0, "never ends")
		g.pass(t, g.server, g.client, p[:5])
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		g.pair.CloseGracefully("kicked", []byte(bye), 0)
		expectLast(t, g.client, "")
		g.leave(t, "drained", "")
	})
}

func TestAGracefulCloseAfterCloseSendsNothing(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pair.Close("kicked")
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		expectLast(t, g.client, "")
		g.leave(t, "kicked", "")
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
	})
}

func TestWithoutFollowAGracefulCloseIsClose(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{})
			g.pass(t, g.server, g.client, publish(2, "exactly once"))
			g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
			expectLast(t, g.client, "")
			g.leave(t, "drained", "")
		})
	}
}

func TestTheFinalPacketFollowsWhenTheEndpointCloses(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		nothing(t, g.client)
		g.pass(t, g.client, g.server, publish(0, "the client goes on")) // by when the loop has seen the request
		g.server.Close()
		expectLast(t, g.client, bye)
		g.leave(t, "drained", bye)
	})
}

func TestThereIsNoFinalPacketWhenTheEndpointDiesWithinAPacket(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(0, "cut off")[:4])
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		g.server.Close()
		expectLast(t, g.client, "")
		if res := g.wait(t); res.Reason != "drained" || res.ToClient != res.FromUpstream {
			t.Errorf("result %+v", res)
		}
	})
}

func TestAGracefulCloseAfterTheEndpointClosedIsClose(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.server.Close()
		expectLast(t, g.client, "")
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		if res := g.wait(t); res.Reason != UpstreamClosed || res.ToClient != 0 {
			t.Errorf("result %+v", res)
		}
	})
}

func TestAClientThatClosesEndsAGracefulClose(t *testing.T) {
	t.Parallel()
	forEach(t, func(t *testing.T, g *rig) {
		g.pass(t, g.server, g.client, publish(2, "exactly once"))
		g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
		g.client.Close()
		expectLast(t, g.server, "")
		g.server.Close()
		if res := g.wait(t); res.Reason != "drained" {
			t.Errorf("result %+v", res)
		}
	})
}

func TestTheIdleTimeCountsDuringAGracefulClose(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			// On a busy host, the idle time can pass before the close begins. Such an attempt shows nothing, and is repeated.
			testwait.Until(t, "the idle time ends a graceful close", func() bool {
				g := newRig(t, v, Options{Follow: new(mqtt.Follower), Idle: time.Second})
				g.pass(t, g.server, g.client, publish(2, "exactly once"))
				g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
				expectLast(t, g.client, "")
				g.client.Close()
				g.server.Close()
				return g.wait(t).Reason == "drained"
			})
		})
	}
}

func TestAClientThatReadsNothingIsClosedInTheEnd(t *testing.T) {
	t.Parallel()
	eachVariant(t, func(t *testing.T, v variant) {
		g := newRig(t, v.narrowed().impatient(), Options{Follow: new(mqtt.Follower)})
		g.flood(t, g.server)
		g.pair.CloseGracefully("drained", []byte(bye), 200*time.Millisecond)
		res := g.wait(t)
		if res.Reason != "drained" {
			t.Errorf("reason %s, want drained", res.Reason)
		}
		if limit := res.FromUpstream + uint64(len(bye)); res.ToClient > limit {
			t.Errorf("%d bytes were counted for the client, want at most %d", res.ToClient, limit)
		}
	})
}

func TestTheFinalPacketReachesAClientThatKeepsSending(t *testing.T) {
	t.Parallel()
	// To close a socket with bytes unread destroys what it has not sent yet
	// (RFC 2525 section 2.17), and much is left: the client reads late.
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			wantFinalPacketAtSender(t, newRig(t, v, Options{Follow: new(mqtt.Follower)}))
		})
	}
}

func wantFinalPacketAtSender(t *testing.T, g *rig) {
	p := publish(0, strings.Repeat("x", 1000))
	all := strings.Repeat(p, 512<<10/len(p))
	_, err := io.WriteString(g.server, all)
	must.Succeed(t, err)
	// The close would leave out the packets that the relay has not read yet.
	testwait.Until(t, "all packets are in the client's socket", func() bool {
		_, toClient := g.pair.Bytes()
		return toClient == uint64(len(all))
	})
	var sending sync.WaitGroup
	defer sending.Wait()
	defer g.client.Close()
	sending.Go(func() {
		for {
			if _, err := io.WriteString(g.client, p); err != nil {
				return
			}
		}
	})
	testwait.Until(t, "the client has sent something", func() bool { up, _ := g.pair.Bytes(); return up > 0 })
	g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
	io.Copy(io.Discard, g.server)
	<-time.After(50 * time.Millisecond) // so that a close would have come
	g.client.SetReadDeadline(time.Now().Add(patience))
	got, err := io.ReadAll(g.client)
	if err != nil || string(got) != all+bye {
		t.Errorf("the client got %d bytes of %d, %v", len(got), len(all)+len(bye), err)
	}
	g.leave(t, "drained", bye)
}

// watched counts what a follower is shown.
type watched struct {
	mqtt.Follower
	shown atomic.Int64
}

func (w *watched) FromServer(p []byte) (int, bool) {
	w.shown.Add(int64(len(p)))
	return w.Follower.FromServer(p)
}

func (w *watched) FromClient(p []byte) (int, bool) {
	w.shown.Add(int64(len(p)))
	return w.Follower.FromClient(p)
}

func TestTheFollowerIsShownNothingAfterAnInvalidStream(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			w := &watched{}
			g := newRig(t, v, Options{Follow: w})
			g.pass(t, g.server, g.client, "\x30\xff\xff\xff\xff")
			g.pass(t, g.client, g.server, "\x30\xff\xff\xff\xff")
			g.pass(t, g.server, g.client, "more")
			g.pass(t, g.client, g.server, "more")
			g.client.Close()
			g.server.Close()
			g.wait(t)
			if n := w.shown.Load(); n != 10 {
				t.Errorf("%d bytes were shown, want 10", n)
			}
		})
	}
}
