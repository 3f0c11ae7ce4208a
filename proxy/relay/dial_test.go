package relay

import (
	"runtime"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestResetWaitsForAConcurrentResetToCloseTheSocket(t *testing.T) {
	t.Parallel()
	for range 20 { // Nothing shows that a goroutine is blocked, so one round might end before a faulty Reset has returned.
		near, far := tcpPair(t)
		c, err := NewConn(near, nil)
		must.Succeed(t, err)
		returned := make(chan struct{}, 2)
		var resets sync.WaitGroup
		// Go keeps the descriptor open while Control runs, as it does for a reader that has been woken and has not run yet.
		must.Succeed(t, c.raw.Control(func(uintptr) {
			for range cap(returned) {
				resets.Go(func() {
					c.Reset()
					returned <- struct{}{}
				})
			}
			for !c.PeerClosed() { // It is true once the close has begun.
				runtime.Gosched()
			}
			runtime.Gosched()
			if len(returned) > 0 {
				t.Error("Reset returned while the socket was still open")
			}
		}))
		resets.Wait()
		far.Close()
	}
}
