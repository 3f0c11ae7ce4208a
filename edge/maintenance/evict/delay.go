package evict

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
)

// waitsFor returns why an eviction that is not paused takes longer than its time, or "".
func (r *Reconciler) waitsFor(e *eviction) string {
	for _, l := range e.lanes {
		switch {
		case l.paused != "":
		case len(l.waiting) > 0:
			return r.live.describeLogins(r.clock)
		case len(l.retries) > 0:
			why := explain(r.live.failureOf(l.retries[0].conn).reason)
			return fmt.Sprintf("another attempt with %s, because %s", numtext.Count(len(l.retries), "client"), why)
		}
	}
	if e.Remaining == 0 && len(e.lanes) == 0 && r.hasMovesInFlight(e) {
		return r.live.describeLogins(r.clock)
	}
	return ""
}

func (r *Reconciler) hasMovesInFlight(e *eviction) bool {
	for _, a := range r.live.inFlight {
		if a.eviction == e {
			return true
		}
	}
	return false
}

func (m *liveMoves) describeLogins(now time.Time) string {
	var longest time.Duration
	for _, a := range m.inFlight {
		longest = max(longest, now.Sub(a.began))
	}
	return fmt.Sprintf("%s, the slowest for %v", numtext.Count(len(m.inFlight), "login"), longest.Round(100*time.Millisecond))
}
