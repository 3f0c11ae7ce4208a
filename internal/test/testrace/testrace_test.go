package testrace_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/testrace"
)

// Under the race detector, Go 1.26 crashes in this test without UseOneProcessor. Once it no longer does, that function can be deleted.
func TestExpiredTimersInABubbleDoNotCrashTheRaceDetector(t *testing.T) {
	testrace.UseOneProcessor()
	synctest.Test(t, func(*testing.T) {
		var readers sync.WaitGroup
		for range 4 {
			readers.Go(func() {
				for range 100_000 {
					<-time.After(0)
				}
			})
		}
		readers.Wait()
	})
}
