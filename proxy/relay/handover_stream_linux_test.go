package relay

import (
	"bytes"
	"io"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAnAdoptedStreamKeepsItsBacklogAndItsInput(t *testing.T) {
	t.Parallel()
	eachVariant(t, func(t *testing.T, v variant) {
		old, next := newStreamRig(t, v, GroupOptions{}), newStreamRig(t, v, GroupOptions{})
		old.narrow = true
		before, after := newHands(), echo()
		outer, _ := old.add(t, before.begin)
		want := stream(1, 0, 1<<20)
		var detached *DetachedStream
		var stays Stay
		old.do(t, func() {
			before.Write(want)
			detached, stays = DetachStream(before.Stream, nil)
		})
		if detached == nil {
			if v.loops > 0 && v.tls == 0 || stays != StaysSystem && stays != StaysTLS {
				t.Errorf("the stream stays: %q", stays)
			}
			return
		}
		if len(detached.Saved.Unsent) == 0 {
			t.Fatal("there is no backlog")
		}
		_, err := outer.Write([]byte("meanwhile"))
		must.Succeed(t, err)
		fd, err := unix.Dup(detached.FD)
		must.Succeed(t, err)
		must.Succeed(t, AdoptStream(next.group, detached.Saved, fd, after.begin))
		detached.Release()
		wantEnd(t, before, ErrReleased)

		want = append(want, "meanwhile"...)
		got := make([]byte, len(want))
		if n, err := io.ReadFull(outer, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d of %d bytes came, or they differ: %v", n, len(want), err)
		}
	})
}
