package balancer

import (
	"slices"
	"time"
)

// maxSamples is how many response times are kept. It is odd, so that the median is one of them.
const maxSamples = 11

// minSamples is how many response times a median needs. It is low, because a slow endpoint gets few clients.
const minSamples = 3

// responseTimes is a ring buffer of how long an endpoint took for its latest responses, such as CONNACKs. The status shows their median.
type responseTimes struct {
	durations [maxSamples]time.Duration
	count     int
}

// add records a response time and returns the new median, or 0 while there are fewer than minSamples.
func (a *responseTimes) add(took time.Duration) (median time.Duration) {
	a.durations[a.count%maxSamples] = took
	a.count++
	if a.count < minSamples {
		return 0
	}
	all := a.durations // A copy, so that sorting does not disturb the ring.
	sorted := all[:min(a.count, maxSamples)]
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}
