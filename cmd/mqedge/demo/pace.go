package demo

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// pace describes how the departures of a drain were spread over time. A device departs by a disconnect or by a live move.
type pace struct {
	over     time.Duration // The time over which the edge should spread them.
	quarters [4]int        // How many came in each quarter of that time.
	took     time.Duration // The time from the beginning of the drain to the last departure.
	stall    time.Duration // The longest time for which the host did not run the demo meanwhile.
}

// newPace counts the quarters from the first departure, because gossip delays the beginning. Overdue departures count in the last quarter.
func newPace(sinceBeginning []time.Duration, over, stall time.Duration) pace {
	p := pace{over: over, stall: stall}
	if len(sinceBeginning) == 0 {
		return p
	}
	p.took = slices.Max(sinceBeginning)
	first := slices.Min(sinceBeginning)
	for _, t := range sinceBeginning {
		p.quarters[min(4*(t-first)/over, 3)]++
	}
	return p
}

func (p pace) String() string {
	n := p.quarters
	text := fmt.Sprintf("%d, %d, %d and %d in each quarter of %v", n[0], n[1], n[2], n[3], p.over)
	if p.wasStalled() {
		text += ", while the busy host paused the demo for " + brief(p.stall)
	}
	return text
}

// isGradual reports whether none of the first three quarters had more than 90% of the departures. The last quarter has no limit, because
// it also gets the departures that a busy host has delayed. The edge rightly catches up at once after a stall, so then it is enough that
// the drain did not finish early.
func (p pace) isGradual() bool {
	n := p.quarters
	isSpread := 10*slices.Max(n[:3]) <= 9*(n[0]+n[1]+n[2]+n[3])
	mayHaveCaughtUp := p.wasStalled() && p.took >= p.over/2
	return isSpread || mayHaveCaughtUp
}

func (p pace) wasStalled() bool { return p.stall >= p.over/4 }

// longestStall calls f, and returns the longest time for which this process did not run meanwhile.
func longestStall(f func()) (longest time.Duration) {
	const interval = 10 * time.Millisecond
	done, last := make(chan struct{}), time.Now()
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(interval):
			}
			now := time.Now()
			longest, last = max(longest, now.Sub(last)), now
		}
	})
	f()
	close(done)
	watching.Wait()
	return max(longest, time.Since(last))
}
