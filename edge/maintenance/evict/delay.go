package evict

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/served"
)

// waitsFor returns why an eviction that is not paused takes longer than its time, or "".
func (r *Reconciler) waitsFor(e *eviction) string {
	for _, l := range e.lanes {
		if l.paused != "" {
			continue
		}
		if len(l.waiting) > 0 {
			return r.live.describeLogins(r.clock)
		}
		if len(l.retries) > 0 {
			why := explain(r.live.failureOf(l.retries[0].conn).reason)
			return fmt.Sprintf("another attempt with %s, because %s", numtext.Count(len(l.retries), "client"), why)
		}
	}
	shouldBeOver := e.Remaining == 0 && len(e.lanes) == 0
	if shouldBeOver && r.hasMovesInFlight(e) {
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

// describeLogins says how many live moves are in flight, and how long the slowest has taken so far.
func (m *liveMoves) describeLogins(now time.Time) string {
	var longest time.Duration
	for _, a := range m.inFlight {
		longest = max(longest, now.Sub(a.began))
	}
	return fmt.Sprintf("%s, the slowest for %v", numtext.Count(len(m.inFlight), "login"), longest.Round(100*time.Millisecond))
}

// explain returns the reason of a failure as a clause for operators.
func explain(reason string) string {
	switch reason {
	case served.Refused:
		return "the other nodes refuse the login"
	case served.SessionMissing:
		return "the other nodes do not find the session"
	case served.Unreachable, served.NoEndpoint:
		return "no other node can be reached"
	case served.LocalLimit:
		return "mqedge lacks source ports, memory or open files"
	case served.MidPacket, served.SlowClient:
		return "a long transfer is under way"
	case served.OldNodeSilent:
		return "the old node does not respond"
	}
	return "the move has ended as " + reason
}
