package relay

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

// The test counts yields instead of time. With one processor, only the monitor thread would otherwise find the event, thousands of
// yields later.
func TestAQuietLoopRunsWhileAYieldingTransferHasTheOnlyProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const rounds, maxYields = 50, 10
	p := openPoller(t)
	var woken atomic.Int32
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range rounds {
			p.waitInNetpoller(time.Time{})
			p.clearWake()
			woken.Add(1)
		}
	}()
	late := 0
	for round := range int32(rounds) {
		yieldToNetpoller()
		p.wake()
		yields := 0
		for ; woken.Load() == round; yields++ {
			yieldToNetpoller()
		}
		if yields > maxYields {
			late++
		}
	}
	<-done
	if late > rounds/2 { // Now and then another thread takes the event, and a busy host may delay that thread.
		t.Errorf("%d of %d events waited for more than %d yields", late, rounds, maxYields)
	}
}
