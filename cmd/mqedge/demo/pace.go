package demo

import (
	"fmt"
	"slices"
	"time"
)

// pace describes how the departures of a drain were spread over time. A device departs by a disconnect or by a live move.
type pace struct {
	over     time.Duration // The time over which the edge should spread them.
	quarters [4]int        // How many came in each quarter of that time.
	mostLeft time.Duration // The time from the beginning of the drain until 90% had departed.
}

// newPace counts the quarters from the first departure, because gossip delays the beginning. Overdue departures count in the last quarter.
func newPace(sinceBeginning []time.Duration, over time.Duration) pace {
	p := pace{over: over}
	if len(sinceBeginning) == 0 {
		return p
	}
	sorted := slices.Sorted(slices.Values(sinceBeginning))
	p.mostLeft = sorted[9*len(sorted)/10]
	first := sorted[0]
	for _, t := range sinceBeginning {
		p.quarters[min(4*(t-first)/over, 3)]++
	}
	return p
}

func (p pace) String() string {
	n := p.quarters
	text := fmt.Sprintf("%d, %d, %d and %d in each quarter of %v", n[0], n[1], n[2], n[3], p.over)
	if p.cameLateAndTogether() {
		text += "; they came late and together, as they do on a busy host"
	}
	return text
}

// isGradual reports whether the departures were spread, or at least not early. A busy host can delay departures, but never advance them.
// The edge also holds clients back until the first one has moved, and then catches up. So only an early burst is a fault that a real
// clock can show. The tests of package evict check the even pace with a simulated clock.
func (p pace) isGradual() bool { return p.isSpread() || p.cameLateAndTogether() }

// isSpread reports whether no quarter had more than 90% of the departures.
func (p pace) isSpread() bool {
	n := p.quarters
	return 10*slices.Max(n[:]) <= 9*(n[0]+n[1]+n[2]+n[3])
}

func (p pace) cameLateAndTogether() bool { return !p.isSpread() && p.mostLeft >= p.over/2 }
