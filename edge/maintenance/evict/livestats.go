package evict

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// pauseBuckets is the number of buckets for pauses that have an upper bound.
const pauseBuckets = 12

// PauseBounds returns the upper bounds of the buckets of [LiveStats].Pauses.
func PauseBounds() [pauseBuckets]time.Duration {
	const ms = time.Millisecond
	return [...]time.Duration{2 * ms, 5 * ms, 10 * ms, 20 * ms, 35 * ms, 50 * ms, 100 * ms, 250 * ms, 500 * ms, 1000 * ms, 2500 * ms, 5000 * ms}
}

// LiveStats counts the results of live moves. A value never changes, so it can be shared. Its JSON is part of the handover state.
type LiveStats struct {
	Moved     int            `json:"moved,omitempty"`
	Fallbacks map[string]int `json:"fallbacks,omitempty"` // The clients that could not move live, by reason.

	// These describe the pauses of the clients that moved live. A pause that exceeds all bounds is in no bucket.
	Pauses   [pauseBuckets]int `json:"pauses,omitzero"`
	PauseSum time.Duration     `json:"pause_sum,omitempty"`
	PauseMax time.Duration     `json:"pause_max,omitempty"`
}

// PauseWithin returns a time that at least the given percentage of the pauses did not exceed. It is the bound of a bucket, or the longest pause.
func (s LiveStats) PauseWithin(percent int) time.Duration {
	seen := 0
	for i, bound := range PauseBounds() {
		seen += s.Pauses[i]
		if seen*100 >= s.Moved*percent {
			return min(bound, s.PauseMax)
		}
	}
	return s.PauseMax
}

// with returns the counts with one more result.
func (s LiveStats) with(result served.MoveResult) LiveStats {
	if result.Outcome != served.Moved {
		fallbacks := make(map[string]int, len(s.Fallbacks)+1)
		maps.Copy(fallbacks, s.Fallbacks)
		fallbacks[result.Reason]++
		s.Fallbacks = fallbacks
		return s
	}
	s.Moved++
	s.PauseSum += result.Pause
	s.PauseMax = max(s.PauseMax, result.Pause)
	for i, bound := range PauseBounds() {
		if result.Pause <= bound {
			s.Pauses[i]++
			break
		}
	}
	return s
}
