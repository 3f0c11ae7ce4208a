package balancer

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
)

// roundRobin follows a precomputed cycle in which every candidate has a number of slots according to its weight.
type roundRobin struct {
	candidates []candidate
	cycle      []uint32       // indexes of candidates
	position   *atomic.Uint64 // in the cycle, shared by all picks
}

const (
	// maxCycle limits the length of a cycle, and so its memory. Weights that would need more slots are rounded: a share is then exact to
	// about 1 in 65,536 of the whole.
	maxCycle = 1 << 16
	// maxSkips limits the slots that one pick may skip before it looks at every candidate once.
	maxSkips = 64
)

func newRoundRobin(candidates []candidate, position *atomic.Uint64) *roundRobin {
	return &roundRobin{candidates, newCycle(slotsOf(candidates)), position}
}

// pick advances the position in the cycle, and takes the candidate in that slot. If the candidate is unavailable, pick advances again,
// which spreads its share over all others by weight. Taking the next candidate without advancing would give that whole share to one.
//
// A retry picks at random and does not advance. Suppose that one of two endpoints is dead. Retries would then use up all slots of the live
// endpoint, and nearly every first attempt would go to the dead one.
func (r *roundRobin) pick(q query) *endpointState {
	if q.isRetry() {
		return q.takeAny(r.candidates)
	}
	for range min(len(r.cycle), maxSkips) {
		slot := r.position.Add(1) % uint64(len(r.cycle))
		e := r.candidates[r.cycle[slot]].endpoint
		if q.available(e, e.active.Load()) && q.take(e) {
			return e
		}
	}
	return q.takeAny(r.candidates)
}

// newCycle spreads the slots[i] slots of each candidate i evenly over the cycle. They are shifted according to i, so that candidates of
// equal weight alternate.
func newCycle(slots []uint32) []uint32 {
	type slot struct {
		at    float64
		index uint32
	}
	var all []slot
	for i, count := range slots {
		shift := (float64(i) + 0.5) / float64(len(slots))
		for k := range count {
			all = append(all, slot{(float64(k) + shift) / float64(count), uint32(i)})
		}
	}
	slices.SortStableFunc(all, func(a, b slot) int { return cmp.Compare(a.at, b.at) })
	cycle := make([]uint32, len(all))
	for i, s := range all {
		cycle[i] = s.index
	}
	return cycle
}

// slotsOf returns each candidate's number of slots: its weight divided by the greatest common divisor of all weights. If that makes more
// than maxCycle slots, they are scaled down, but not to 0.
func slotsOf(candidates []candidate) []uint32 {
	var divisor, sum uint64
	for _, c := range candidates {
		divisor = gcd(uint64(c.weight), divisor)
		sum += uint64(c.weight)
	}
	slots := make([]uint32, len(candidates))
	for i, c := range candidates {
		slots[i] = c.weight / uint32(divisor)
		if sum/divisor > maxCycle {
			slots[i] = max(1, uint32(math.Round(float64(c.weight)/float64(sum)*maxCycle)))
		}
	}
	return slots
}

func gcd(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
