package exhook

import "time"

// StallTime is how long calls must wait without any progress until [Status].Stalled is set.
const StallTime = 30 * time.Second

// stall notices that calls wait while none begins or ends at any provider, as when streams fill max_connections. It does not use the age
// of the oldest call, because callers may give up after a few seconds and try again.
type stall struct {
	sent                uint64
	inFlight            int
	firstWait, lastWait time.Time // When calls were seen to wait since the latest progress.
}

// observe takes each new status, and reports whether the upstream is stalled.
func (s *stall) observe(now time.Time, status *Status) bool {
	var current stall
	for i := range status.Providers {
		current.sent += status.Providers[i].Calls
		current.inFlight += status.Providers[i].InFlight
	}
	progressed := current.sent != s.sent || current.inFlight != s.inFlight
	nobodyWaits := now.Sub(s.lastWait) > StallTime
	if progressed || nobodyWaits {
		*s = current
	}
	if status.Waiting > 0 {
		s.lastWait = now
		if s.firstWait.IsZero() {
			s.firstWait = now
		}
	}
	return s.lastWait.Sub(s.firstWait) >= StallTime
}
