package relay

import (
	"bytes"
	"encoding/gob"
	"io"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// detachable are the variants whose pairs can be detached.
func detachable() (some []variant) {
	for _, v := range variants {
		if v.loops > 0 && !v.std {
			some = append(some, v)
		}
	}
	return some
}

// handOver takes pair to another relay, as if that were in another process.
func handOver(t testing.TB, from, to *Relay, pair Pair, o Options, done func(Result)) (Pair, Stay) {
	t.Helper()
	res := from.Detach([]Pair{pair})[0]
	if res.Detached == nil {
		return pair, res.Stays
	}
	s, fds := travelled(t, res.Detached)
	res.Detached.Release()
	adopted, err := to.Adopt(s, fds[client], fds[upstream], o, done)
	must.Succeed(t, err)
	return adopted, ""
}

// travelled returns what another process receives: a decoded copy, and duplicates of the descriptors.
func travelled(t testing.TB, d *Detached) (s Saved, fds [2]int) {
	t.Helper()
	for i, fd := range [...]int{d.Client, d.Upstream} {
		var err error
		fds[i], err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		must.Succeed(t, err)
	}
	return recoded(t, d.Saved), fds
}

// recoded returns s as another process decodes it.
func recoded[T any](t testing.TB, s T) (other T) {
	t.Helper()
	var wire bytes.Buffer
	must.Succeed(t, gob.NewEncoder(&wire).Encode(s))
	must.Succeed(t, gob.NewDecoder(&wire).Decode(&other))
	return other
}

// twoRelays runs f for each detachable variant with a pair in one relay, and a function that hands it over to
// another relay, and back again.
func twoRelays(t *testing.T, o Options, f func(t *testing.T, g *rig, handOver func())) {
	for _, v := range detachable() {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			other := newRelay(t, testneed.Loops(2))
			t.Cleanup(running(t, other))
			g := newRig(t, v, o)
			if v.dials && v.tls != 0 {
				g.pass(t, g.client, g.server, "first") // then crypto/tls is not needed any more
			}
			here, there := g.relay, other
			f(t, g, func() {
				t.Helper()
				var why Stay
				g.pair, why = handOver(t, here, there, g.pair, o, func(res Result) {
					g.dones.Add(1)
					g.result <- res
				})
				if why != "" {
					t.Fatalf("the pair stays: %s", why)
				}
				here, there = there, here
			})
		})
	}
}

func TestAnIdlePairIsHandedOverBackAndForth(t *testing.T) {
	t.Parallel()
	twoRelays(t, Options{}, func(t *testing.T, g *rig, handOver func()) {
		before, _ := g.pair.Bytes()
		for range 4 {
			g.pass(t, g.client, g.server, "up")
			g.pass(t, g.server, g.client, "down")
			handOver()
		}
		if up, down := g.pair.Bytes(); up != before+8 || down != 16 {
			t.Errorf("%d and %d bytes were counted", up-before, down)
		}
		g.pass(t, g.client, g.server, "up")
		g.client.Close()
		expectLast(t, g.server, "")
		g.server.Close()
		if res := g.wait(t); res.Reason != ClientClosed || res.FromClient != before+10 || res.ToUpstream != before+10 || res.FromUpstream != 16 || res.ToClient != 16 {
			t.Errorf("result %+v", res)
		}
	})
}

func TestABusyPairIsHandedOverWithoutLosingAByte(t *testing.T) {
	t.Parallel()
	twoRelays(t, Options{}, func(t *testing.T, g *rig, handOver func()) {
		const size = 8 << 20
		before, _ := g.pair.Bytes()
		var all sync.WaitGroup
		for i, way := range [...]struct {
			from io.Writer
			to   io.Reader
		}{{g.client, g.server}, {g.server, g.client}} {
			sent := stream(uint64(i), 0, size)
			all.Go(func() {
				if _, err := way.from.Write(sent); err != nil {
					t.Error(err)
				}
			})
			all.Go(func() {
				got := make([]byte, size)
				if _, err := io.ReadFull(way.to, got); err != nil || !bytes.Equal(got, sent) {
					t.Errorf("direction %d: what came is not what was sent, %v", i, err)
				}
			})
		}
		for range 20 {
			handOver()
			up, down := g.pair.Bytes()
			testwait.Until(t, "the transfer makes progress", func() bool {
				nowUp, nowDown := g.pair.Bytes()
				return nowUp+nowDown > up+down || nowUp == before+size && nowDown == size
			})
		}
		all.Wait()
		g.client.Close()
		g.server.Close()
		if res := g.wait(t); res.FromClient != before+size || res.ToUpstream != before+size || res.FromUpstream != size || res.ToClient != size {
			t.Errorf("result %+v", res)
		}
	})
}

func detached(t *testing.T, g *rig) *Detached {
	t.Helper()
	res := g.relay.Detach([]Pair{g.pair})[0]
	if res.Detached == nil {
		t.Fatalf("the pair stays: %q", res.Stays)
	}
	return res.Detached
}

func TestAResumedPairGoesOn(t *testing.T) {
	t.Parallel()
	for _, v := range detachable() {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{})
			g.pass(t, g.client, g.server, "before")
			d := detached(t, g)
			io.WriteString(g.client, "meanwhile")
			io.WriteString(g.server, "meanwhile")
			nothing(t, g.client)
			d.Resume()
			expect(t, g.client, "meanwhile")
			expect(t, g.server, "meanwhile")
		})
	}
}

func TestAPairThatIsClosedWhileDetachedEndsWhenItIsResumed(t *testing.T) {
	t.Parallel()
	for _, v := range detachable() {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{Follow: new(mqtt.Follower)})
			g.pass(t, g.client, g.server, publish(0, "before"))
			d := detached(t, g)
			g.pair.CloseGracefully("drained", []byte(bye), time.Hour)
			nothing(t, g.client)
			d.Resume()
			expectLast(t, g.client, bye)
			g.leave(t, "drained", bye)

			g = newRig(t, v, Options{})
			g.pass(t, g.client, g.server, "before")
			d = detached(t, g)
			g.pair.Close("kicked")
			d.Resume()
			expectLast(t, g.client, "")
			if res := g.wait(t); res.Reason != "kicked" {
				t.Errorf("result %+v", res)
			}
		})
	}
}

func TestAPairWhoseCloseIsOnItsWayStays(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{})
	g.pass(t, g.client, g.server, "before")
	g.pair.(*loopPair).setReason("kicked", nil) // which Close does before it tells the loop
	if res := g.relay.Detach([]Pair{g.pair})[0]; res.Stays != StaysEnding {
		t.Errorf("%+v", res)
	}
	g.pair.Close("kicked")
	expectLast(t, g.client, "")
	if res := g.relay.Detach([]Pair{g.pair})[0]; res != (DetachResult{}) {
		t.Errorf("after the end: %+v", res)
	}
}

func TestPairsWithoutEventLoopStay(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{}, Options{})
	if res := g.relay.Detach([]Pair{g.pair})[0]; res.Stays != StaysSystem {
		t.Errorf("%+v", res)
	}
	if _, err := g.relay.Adopt(Saved{}, -1, -1, Options{}, nil); err != errNoLoops {
		t.Errorf("adopted without an event loop: %v", err)
	}
}

func TestADetachedPairCanBeClosedWithoutServingItAgain(t *testing.T) {
	t.Parallel()
	g := newRig(t, variant{loops: 1}, Options{})
	g.pass(t, g.client, g.server, "before")
	detached(t, g).Close("upgrade_failed")
	if res := g.wait(t); res.Reason != "upgrade_failed" || res.FromClient != 6 || res.ToUpstream != 6 {
		t.Errorf("result %+v", res)
	}
	expectLast(t, g.client, "")
}
