package e2e

import (
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testrace"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// patience is the timeout for events that must happen.
func patience() time.Duration {
	if testrace.Enabled {
		return 60 * time.Second
	}
	return 30 * time.Second
}

// eventually waits until check returns no complaint.
func eventually(t testing.TB, check func() (complaint string)) {
	t.Helper()
	within(t, testwait.Patience, check)
}

// within is [testwait.Within] with pauses that grow with the wait. Here an attempt costs a request or a new process, and dozens of tests
// wait at the same time. At a fixed short interval they would take most of the CPU time.
func within(t testing.TB, limit time.Duration, check func() (complaint string)) time.Duration {
	t.Helper()
	const maxPause = 500 * time.Millisecond
	began := time.Now()
	return testwait.Within(t, limit, func() string {
		complaint := check()
		if complaint != "" {
			time.Sleep(min(time.Since(began)/4, maxPause))
		}
		return complaint
	})
}

// awaitValue waits for the next value of a channel, or until it is closed.
func awaitValue[T any](t testing.TB, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience()):
		t.Fatalf("after %v still waiting for %s", patience(), what)
	}
	return v
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// finishes reports whether wait returns in time, and fails the test if it does not. Cleanups use it for whatever may not end after a
// failure, because a test prints its errors only after its cleanups.
func finishes(t testing.TB, what string, wait func()) bool {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()
	select {
	case <-done:
		return true
	case <-time.After(patience()):
		t.Errorf("%s did not end in %v", what, patience())
		return false
	}
}

// repeatedly starts a task ten times a second until the test ends.
func repeatedly(t *testing.T, task func(n int)) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		ticks := time.NewTicker(100 * time.Millisecond)
		defer ticks.Stop()
		for n := 0; t.Context().Err() == nil; n++ {
			running.Go(func() { task(n) })
			<-ticks.C
		}
	})
}

// soakSize returns full for `make test-long`, and otherwise sample.
func soakSize(sample, full int) int {
	if testneed.Long() {
		return full
	}
	return sample
}

// isSampled reports whether case i of a table runs: each one in `make test-long`, and otherwise one in every n. Its test needs Soak or
// Simulat in its name.
func isSampled(i, n int) bool { return testneed.Long() || i%n == n/2 }
