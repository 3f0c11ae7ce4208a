package balancer

import "math/rand/v2"

// randomTwo draws two candidates, with probabilities according to their weights, and takes the less loaded one.
type randomTwo struct {
	candidates []candidate
	table      []aliasCell
}

// aliasCell is a cell of an alias table (Walker 1977, Vose 1991), which makes a weighted draw in constant time. All cells are equally
// likely. Cell i yields candidate i if a second random number is below threshold, and otherwise candidate alias.
type aliasCell struct {
	threshold uint32
	alias     uint32
}

// maxDraws limits the attempts to draw two different available candidates.
const maxDraws = 16

func newRandomTwo(candidates []candidate) *randomTwo {
	return &randomTwo{candidates, newAliasTable(candidates)}
}

// pick draws until it has two different available candidates, and takes the one with fewer connections for its weight. If the draws find
// only one candidate, it is taken. If they find none, or the reservation fails, pick looks at every candidate.
func (r *randomTwo) pick(q query) *endpointState {
	var best candidate
	var bestActive int64
	for range maxDraws {
		c := r.candidates[r.draw()]
		active := c.endpoint.active.Load()
		if c.endpoint == best.endpoint || !q.available(c.endpoint, active) {
			continue
		}
		if best.endpoint == nil {
			best = c
			bestActive = active
			continue
		}
		lessLoaded := uint64(active)*uint64(best.weight) < uint64(bestActive)*uint64(c.weight)
		if lessLoaded {
			best = c
		}
		break
	}
	if best.endpoint != nil && q.take(best.endpoint) {
		return best.endpoint
	}
	return q.takeAny(r.candidates)
}

// draw uses one random number: the upper half selects the cell, the lower half is compared with its threshold.
func (r *randomTwo) draw() uint32 {
	random := rand.Uint64()
	cell := uint32(((random >> 32) * uint64(len(r.table))) >> 32)
	if uint32(random) < r.table[cell].threshold {
		return cell
	}
	return r.table[cell].alias
}

func newAliasTable(candidates []candidate) []aliasCell {
	n := uint64(len(candidates))
	var sum uint64
	for _, c := range candidates {
		sum += uint64(c.weight)
	}
	// The weights are multiplied by n, so that each cell holds exactly sum. The excess of heavy candidates fills the cells of light ones.
	left := make([]uint64, n)
	var small, large []uint32
	for i, c := range candidates {
		left[i] = uint64(c.weight) * n
		if left[i] < sum {
			small = append(small, uint32(i))
		} else {
			large = append(large, uint32(i))
		}
	}
	table := make([]aliasCell, n)
	for i := range table {
		table[i].alias = uint32(i)
	}
	for len(small) > 0 && len(large) > 0 {
		light := small[len(small)-1]
		heavy := large[len(large)-1]
		small = small[:len(small)-1]
		table[light] = aliasCell{uint32(float64(left[light]) / float64(sum) * (1 << 32)), heavy}
		left[heavy] -= sum - left[light]
		if left[heavy] < sum {
			large = large[:len(large)-1]
			small = append(small, heavy)
		}
	}
	return table
}
