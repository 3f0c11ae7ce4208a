package exhook

import "time"

// StallTime is how long calls must wait without any progress until [Status].Stalled is set.
const StallTime = 30 * time.Second

// stallDetector detects a stuck upstream: gRPC calls are queued, but no call begins or ends at any provider (gRPC server). For example,
// endless streams may have used up max_connections. The age of the oldest call would not show this, because queued calls may give up
// long before StallTime.
type stallDetector struct {
	sent                uint64    // The calls sent to all providers so far.
	inFlight            int       // The calls in flight at all providers.
	firstWait, lastWait time.Time // When queued calls were first and last seen since those numbers changed.
}

// observe takes each new status, and reports whether the upstream is stalled.
func (s *stallDetector) observe(now time.Time, status *Status) bool {
	var current stallDetector
	for i := range status.Providers {
		current.sent += status.Providers[i].Calls
		current.inFlight += status.Providers[i].InFlight
	}
	progressed := current.sent != s.sent || current.inFlight != s.inFlight
	lastWaitTooOld := now.Sub(s.lastWait) > StallTime
	if progressed || lastWaitTooOld {
		*s = current // Also clears firstWait and lastWait.
	}
	if status.Waiting > 0 {
		s.lastWait = now
		if s.firstWait.IsZero() {
			s.firstWait = now
		}
	}
	return s.lastWait.Sub(s.firstWait) >= StallTime
}
