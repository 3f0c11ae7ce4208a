package relay

import (
	"bytes"
	"io"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestLargePacketsAreSplicedAndSmallOnesSeen(t *testing.T) {
	t.Parallel()
	for _, direction := range []string{"to the client", "to the endpoint"} {
		t.Run(direction, func(t *testing.T) {
			t.Parallel()
			const packets = 4
			w := &watched{}
			g := newRig(t, variant{loops: 1}, Options{Follow: w})
			from, to := g.server, g.client
			if direction == "to the endpoint" {
				from, to = to, from
			}
			large := publish(0, string(stream(1, 0, 4<<20)))
			small := publish(0, "small")
			want := []byte(large + small)
			got := make([]byte, len(want))
			// The loop splices only while the sender is ahead of it, which a busy host can prevent for a while.
			for deadline := time.Now().Add(patience); ; {
				before := w.shown.Load()
				go func() {
					for range packets {
						from.Write(want)
					}
				}()
				to.SetReadDeadline(time.Now().Add(patience))
				for range packets {
					_, err := io.ReadFull(to, got)
					must.Succeed(t, err)
					if !bytes.Equal(got, want) {
						t.Fatal("a packet is not what was sent")
					}
				}
				seen := w.shown.Load() - before
				if seen <= packets*int64(len(want))/2 {
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("%d bytes of %d were read", seen, packets*len(want))
				}
			}
			io.WriteString(g.server, small[:1])
			expect(t, g.client, small[:1])
			g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
			inFirstLoop(g.relay, func() {}) // After this the loop has seen the request.
			nothing(t, g.client)
			io.WriteString(g.server, small[1:]+small)
			expectLast(t, g.client, small[1:]+bye)
			expectLast(t, g.server, "")
			g.leave(t, "drained", bye)
		})
	}
}

func TestTheFinalPacketFollowsWhatIsInThePipe(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{Follow: new(mqtt.Follower)})
	large := publish(0, string(stream(1, 0, 4<<20)))
	go func() {
		for b := []byte(large); ; {
			if _, err := g.server.Write(b); err != nil {
				return
			}
		}
	}()
	p, l := g.pair.(*loopPair), g.relay.loops[0]
	got := make([]byte, len(large))
	g.stopInSplice(t, client, func() {
		_, err := io.ReadFull(g.client, got)
		must.Succeed(t, err)
	})
	l.runIn(func() { rawSetInt(int(p.sides[client].fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 64<<10) })
	g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
	got = got[:0]
	var err error
	for buf := make([]byte, 64<<10); err == nil; {
		var n int
		n, err = g.client.Read(buf)
		got = append(got, buf[:n]...)
	}
	got, complete := bytes.CutSuffix(got, []byte(bye))
	if err != io.EOF || !complete || len(got)%len(large) != 0 {
		t.Fatalf("%d bytes came, %v, the final packet: %v", len(got), err, complete)
	}
	for ; len(got) > 0; got = got[len(large):] {
		if string(got[:len(large)]) != large {
			t.Error("a packet is not what was sent")
		}
	}
	g.leave(t, "drained", bye)
}

func TestAnEmptyPipeDoesNotDelayTheFinalPacket(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{Follow: anywhere{}})
	p, final := g.pair.(*loopPair), stream(1, 0, 900<<10)
	ready := make(chan struct{})
	p.owner().runIn(func() {
		defer close(ready)
		s := &p.sides[client]
		rawSetInt(int(s.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, 64<<10)
		s.backlog = &backlog{pipe: p.owner().borrowPipe()} // as when a turn ends behind a splice
	})
	<-ready
	g.pair.CloseGracefully("drained", final, 0)
	expectLast(t, g.client, string(final))
	g.leave(t, "drained", string(final))
}

// stopInSplice reads until nothing is relayed while there are bytes for a side in its
// pipe.
func (g *rig) stopInSplice(t *testing.T, to int, read func()) {
	t.Helper()
	testwait.Until(t, "data waits in the pipe", func() bool {
		for range 5 {
			read()
		}
		g.stuck(t)
		piped := make(chan bool, 1)
		g.relay.loops[0].runIn(func() {
			b := g.pair.(*loopPair).sides[to].backlog
			piped <- b != nil && b.pipe != nil && b.pipe.n > 0
		})
		return <-piped
	})
}

func TestNothingFollowsWhatIsInThePipeForTheEndpoint(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{Follow: anywhere{}})
	go io.Copy(g.client, neverEnding{})
	got, buf := uint64(0), make([]byte, 4<<20)
	g.stopInSplice(t, upstream, func() {
		n, err := io.ReadFull(g.server, buf)
		must.Succeed(t, err)
		got += uint64(n)
	})
	taken, _ := g.pair.Bytes()
	g.pair.CloseGracefully("drained", []byte(bye), 0)
	expectLast(t, g.client, bye)
	n, err := io.Copy(io.Discard, g.server)
	if err != nil || got+uint64(n) != taken {
		t.Errorf("the endpoint got %d bytes, %v; %d were taken for it", got+uint64(n), err, taken)
	}
	g.leave(t, "drained", bye)
}

// anywhere has a boundary after each byte.
type anywhere struct{}

func (anywhere) FromClient([]byte) (int, bool) { return 0, true }
func (anywhere) FromServer([]byte) (int, bool) { return 0, true }
func (anywhere) ClientSkippable() int          { return 1 << 20 }
func (anywhere) ServerSkippable() int          { return 1 << 20 }
func (anywhere) SkipClient(int)                {}
func (anywhere) SkipServer(int)                {}
func (anywhere) AtServerBoundary() bool        { return true }
func (anywhere) QoS2Open() bool                { return false }

func TestTheEndFollowsTheFinalPacketAsSoonAsTheClientAcceptsIt(t *testing.T) {
	t.Parallel()
	for _, v := range variants {
		if v.loops == 0 {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			v.loops = 1
			g := newRig(t, v.narrowed(), Options{Follow: anywhere{}})
			go io.Copy(g.server, neverEnding{})
			p := g.pair.(*loopPair)
			testwait.Until(t, "the client is blocked and the close has begun", func() bool {
				begun := make(chan bool, 1)
				g.relay.loops[0].runIn(func() {
					if !p.sides[client].blocked() {
						begun <- false
						return
					}
					p.setReason("drained", nil)
					p.startGraceful(g.relay.newGracefulClose([]byte(bye), 0, p.owner().now)) // CloseGracefully, while the final packet has to wait
					begun <- true
				})
				return <-begun
			})
			g.client.SetReadDeadline(time.Now().Add(patience))
			got, err := io.ReadAll(g.client)
			got, complete := bytes.CutSuffix(got, []byte(bye))
			if err != nil || !complete || bytes.Trim(got, "\x00") != nil {
				t.Errorf("%d bytes came, %v, the final packet: %v", len(got), err, complete)
			}
			g.leave(t, "drained", bye)
		})
	}
}

// runIn runs f in loop l.
func (l *loop) runIn(f func()) {
	l.relay.active.Add(1)
	l.setups.Add(1)
	l.post(message{conn: &Conn{socket: socket{fd: -1, slot: -1, loop: l}}, task: f})
}

func TestAGracefulCloseSurvivesATransferToAnotherLoop(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 2}, Options{Follow: new(mqtt.Follower)})
	g.pass(t, g.server, g.client, publish(2, "exactly once"))
	g.pair.CloseGracefully("drained", []byte(bye), 2*time.Second)
	from, to := g.relay.loops[0], g.relay.loops[1]
	from.runIn(func() {
		p := g.pair.(*loopPair)
		if p.pendingClose == nil {
			t.Error("no graceful close waits")
		}
		from.transfer(p, to)
	})
	g.pass(t, g.client, g.server, publish(0, "the client goes on"))
	expectLast(t, g.client, bye)
	expectLast(t, g.server, "")
	g.leave(t, "drained", bye)
}
