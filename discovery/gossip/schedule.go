package gossip

import (
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// schedule remembers the work that follows from changes: refreshing the views and writing the state file. Both are deferred, so that a
// burst of changes causes the work only once. Node.mu guards it.
type schedule struct {
	refreshAt time.Time     // It is zero if no refresh is needed.
	unsaved   bool          // Something has changed since the state file was written.
	wake      chan struct{} // It makes Node.loop call Node.runDue, and needs no lock.
}

const immediately time.Duration = 0

// noteChange schedules a refresh of the views within delay, and marks the state file for its next periodic write.
func (s *schedule) noteChange(now time.Time, delay time.Duration) {
	s.refreshAt = earlier(s.refreshAt, now.Add(delay))
	s.unsaved = true
	beat.Wake(s.wake)
}

// earlier returns the earlier of two deadlines. The zero time means that there is no deadline.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
