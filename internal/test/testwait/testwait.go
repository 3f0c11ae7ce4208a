// Package testwait lets a test wait for something that happens asynchronously. Its functions call the condition repeatedly, from the
// goroutine of the test, and end the test if the time runs out.
package testwait

import (
	"testing"
	"time"
)

// Patience is the timeout for something that must happen. It is long enough for an overloaded host with the race detector.
// Only a test that fails waits that long.
const Patience = time.Minute

// maxInterval limits the pause between two attempts. The first pauses are shorter, since most conditions are met almost at once.
const maxInterval = 5 * time.Millisecond

// Until waits until done returns true. The text what describes the condition, such as "the listener is closed".
func Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	For(t, func() string {
		if done() {
			return ""
		}
		return "this did not happen: " + what
	})
}

// For waits until check returns "". Otherwise check returns what is still wrong, which becomes the failure's message after [Patience].
func For(t testing.TB, check func() (complaint string)) {
	t.Helper()
	Within(t, Patience, check)
}

// Within is like [For] with another time limit, and returns how long it waited.
func Within(t testing.TB, limit time.Duration, check func() (complaint string)) time.Duration {
	t.Helper()
	began := time.Now()
	for interval := time.Millisecond; ; interval = min(2*interval, maxInterval) {
		// Only an attempt that begins after the limit may fail the test, because the host may have stalled during an earlier attempt.
		isLastAttempt := time.Since(began) > limit
		complaint := check()
		if complaint == "" {
			return time.Since(began)
		}
		if isLastAttempt {
			t.Fatalf("after %v: %s", limit, complaint)
			return time.Since(began)
		}
		time.Sleep(interval)
	}
}
