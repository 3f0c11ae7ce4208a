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
			return r.live.describeLogins()
		case len(l.retries) > 0:
			why := explain(r.live.failureOf(l.retries[0].conn).reason)
			return fmt.Sprintf("another attempt with %s, because %s", numtext.Count(len(l.retries), "client"), why)
		}
	}
	if e.Remaining == 0 && len(e.lanes) == 0 && r.hasMovesInFlight(e) {
		return r.live.describeLogins()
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

func (m *liveMoves) describeLogins() string {
	text := numtext.Count(len(m.inFlight), "login") + " in progress"
	if m.window.measured {
		text += fmt.Sprintf(", of about %v each", m.window.typical.Round(10*time.Millisecond))
	}
	return text
}
