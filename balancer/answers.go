package balancer

import (
	"slices"
	"time"
)

// samples is the number of answers that the median is taken of. It is odd, so that the median is one of them.
const samples = 11

// minSamples is the number of answers from which there is a median. A slow endpoint gets few clients.
const minSamples = 3

// answers are the durations of an endpoint's latest answers.
type answers struct {
	took  [samples]time.Duration
	count int
}

// add returns the median, or 0 while there are too few answers.
func (a *answers) add(took time.Duration) (median time.Duration) {
	a.took[a.count%samples] = took
	a.count++
	if a.count < minSamples {
		return 0
	}
	all := a.took
	sorted := all[:min(a.count, samples)]
	slices.Sort(sorted)
	return sorted[(len(sorted)-1)/2]
}
