package relay

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

// The test sends SIGURG, because Go's runtime preempts threads with that signal and therefore tolerates it at any time.
func TestASignalDoesNotMakeADescriptorLookReady(t *testing.T) {
	t.Parallel()
	neverReadable := must.Value(unix.Eventfd(0, unix.EFD_CLOEXEC))(t)
	defer unix.Close(neverReadable)

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	process, thread := unix.Getpid(), unix.Gettid()

	var allSent atomic.Bool
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() {
		defer allSent.Store(true)
		for range 5_000 {
			if err := unix.Tgkill(process, thread, unix.SIGURG); err != nil {
				t.Errorf("the signal was not sent: %v", err)
				return
			}
		}
	})
	for !allSent.Load() {
		if rawReady(neverReadable, unix.POLLIN) {
			t.Fatal("a descriptor without data is reported as readable")
		}
	}
}
