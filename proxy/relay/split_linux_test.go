package relay

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// splitAndJoin takes the pair of g apart, relays its streams for some turns, and joins them again.
func splitAndJoin(t *testing.T, g *rig) {
	t.Helper()
	var (
		saved   Saved
		sides   = [...]*hands{newHands(), newHands()}
		relayed [2]uint64
		turns   = -1 // until the streams have begun
		joined  = make(chan Pair, 1)
	)
	for i, h := range sides {
		h.receive = func(_ Stream, b []byte) {
			relayed[i] += uint64(len(b))
			sides[1-i].Write(b)
		}
	}
	group := g.relay.NewGroup(GroupOptions{Turn: func() {
		if turns--; turns != 0 {
			return
		}
		saved.FromClient, saved.ToUpstream = saved.FromClient+relayed[client], saved.ToUpstream+relayed[client]
		saved.FromUpstream, saved.ToClient = saved.FromUpstream+relayed[upstream], saved.ToClient+relayed[upstream]
		joined <- g.relay.Join(sides[client].Stream, sides[upstream].Stream, saved, Options{}, func(res Result) {
			g.dones.Add(1)
			g.result <- res
		})
	}})
	defer group.Release()
	paused := func(h *hands) func(Stream) Handler { // Neither may receive before the other has begun.
		return func(s Stream) Handler {
			s.Pause(true)
			return h.begin(s)
		}
	}
	saved = detached(t, g).Split(group, paused(sides[client]), paused(sides[upstream]))
	group.Do(func() {
		sides[client].Pause(false)
		sides[upstream].Pause(false)
		turns = 1
	})
	pair := within(t, joined, "the group had no turn")
	if pair == nil {
		t.Fatal("the streams were not joined")
	}
	g.pair = pair
	wantEnd(t, sides[client], ErrReleased)
	wantEnd(t, sides[upstream], ErrReleased)
}

func TestAPairIsSplitAndJoinedWithoutLosingAByte(t *testing.T) {
	t.Parallel()
	for _, v := range detachable() {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{})
			g.pass(t, g.client, g.server, "1") // An endpoint's TLS 1.3 can only be detached after its first payload.
			const size = 6 << 20
			ways := [...][2]net.Conn{{g.client, g.server}, {g.server, g.client}}
			var all sync.WaitGroup
			for i, way := range ways {
				all.Go(func() {
					if _, err := way[0].Write(stream(uint64(i), 0, size)); err != nil {
						t.Error(err)
					}
				})
			}
			for range 8 { // Nobody reads yet, so that sockets fill up and leave bytes unsent.
				splitAndJoin(t, g)
			}
			for i, way := range ways {
				all.Go(func() {
					got := make([]byte, size)
					if _, err := io.ReadFull(way[1], got); err != nil || !bytes.Equal(got, stream(uint64(i), 0, size)) {
						t.Errorf("direction %d: what came is not what was sent, %v", i, err)
					}
				})
			}
			for range 4 {
				splitAndJoin(t, g)
			}
			all.Wait()
			g.client.Close()
			g.server.Close()
			if res := g.wait(t); res.FromClient != 1+size || res.ToUpstream != 1+size || res.FromUpstream != size || res.ToClient != size {
				t.Errorf("result %+v", res)
			}
			if n := g.relay.Live(); n != 0 {
				t.Errorf("%d pairs are counted", n)
			}
		})
	}
}

func TestAPairThatIsEndingCannotBeSplit(t *testing.T) {
	t.Parallel()
	g := newRig(t, detachable()[0], Options{})
	must.Succeed(t, g.client.(interface{ CloseWrite() error }).CloseWrite())
	expectLast(t, g.server, "")
	d := detached(t, g)
	defer d.Resume()
	if d.CanSplit() {
		t.Error("a pair whose client has closed can be split")
	}
}
