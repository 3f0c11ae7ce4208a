package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// A live move ends the delivery of retained messages for good, and the client does not subscribe again, because it notices nothing. So the
// move of a client that has just subscribed is postponed. That is no failure: it counts for no circuit breaker, and never makes the client
// reconnect.

// maxPostponement limits how long a client that keeps subscribing holds up an eviction. It then moves live in spite of a recent SUBSCRIBE.
const maxPostponement = 3 * served.RetainedTime

// postponements has the time at which the live move of each client was first postponed.
type postponements map[connID]time.Time

// postpone returns until when the live move of a client has to wait, and whether it has to. subscribed is the time of its latest SUBSCRIBE.
func (p postponements) postpone(e *eviction, id connID, subscribed, now time.Time) (until time.Time, waits bool) {
	first, wasPostponed := p[id]
	if !wasPostponed {
		first = now
	}
	until = subscribed.Add(served.RetainedTime)
	if limit := first.Add(maxPostponement); until.After(limit) {
		until = limit
	}
	// The node of an eviction with a deadline is about to stop. The margin keeps a late turn from ending in a reconnect.
	const margin = time.Second
	if !now.Before(until) || !e.hasTimeToMove(until.Sub(now)+margin) {
		return time.Time{}, false
	}
	p[id] = first
	return until, true
}
