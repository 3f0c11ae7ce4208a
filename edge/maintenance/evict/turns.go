package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// turnResult is what becomes of a connection whose turn has come.
type turnResult int

const (
	skipped      turnResult = iota // It does not have to leave through this lane any more, or its endpoint has closed it.
	reconnects                     // It is closed, so that its client connects again.
	moving                         // Its live move has begun.
	waitsToMove                    // Its live move begins when others have finished.
	retriesLater                   // Its live move has failed, and the next attempt is not due yet.
)

// leaves reports whether the client is on its way, or will be as soon as other live moves allow.
func (t turnResult) leaves() bool { return t != skipped && t != retriesLater }

// advanceLane gives the connections of a lane the turns that are due. Those that already wait for a live move come first.
func (r *Reconciler) advanceLane(e *eviction, l *lane, now time.Time) {
	if l.paused != "" {
		l.recall()
		r.tryPaused(e, l, now)
		return
	}
	l.wakeRetries(now)
	for len(l.waiting) > 0 && !r.awaitsSample(e, l, now) {
		if r.takeTurn(e, l, l.waiting[0], now) == waitsToMove {
			break
		}
		l.dropFirstWaiting()
	}
	for l.isDue() && !r.awaitsSample(e, l, now) {
		l.wait += l.interval
		r.evict(e, l, now)
	}
}

// evict takes the next connection from the queue of a lane, and gives it its turn.
func (r *Reconciler) evict(e *eviction, l *lane, now time.Time) turnResult {
	c := l.pop()
	result := r.takeTurn(e, l, c, now)
	if result == waitsToMove {
		l.waiting = append(l.waiting, c)
	}
	return result
}

// takeTurn checks once more that a connection has to leave. Then it moves the client live if that is possible, and otherwise closes the connection.
func (r *Reconciler) takeTurn(e *eviction, l *lane, c served.Conn, now time.Time) turnResult {
	info := c.Info()
	destination, selected := e.goal.selects(c, &info)
	if !selected {
		return skipped
	}
	endpointIsBalanced := e.goal.Rebalance != nil && e.surplus[info.Endpoint] == 0
	if endpointIsBalanced {
		return skipped
	}
	if destination != l.destination { // A list file has changed its route, and the guard has not judged the new one.
		e.stale = true
		return skipped
	}
	if info.Orphaned { // Its client may have its session on another node already, and then never returns.
		c.Close(e.goal.Reason, 0)
		return skipped
	}
	result := r.moveLive(e, l, c, &info, now)
	if result == reconnects {
		r.disconnect(e, l, c, &info, now)
	}
	return result
}

// disconnect closes a connection gracefully, within the time that its lane has left. Unless the goal keeps the client out, the tracker follows
// the client until it is back.
func (r *Reconciler) disconnect(e *eviction, l *lane, c served.Conn, info *served.Info, now time.Time) {
	id := idOf(info)
	failed := r.live.failed[id.hash()]
	delete(r.live.failed, id.hash())

	expectedBack := !e.goal.keepsOut()
	within := l.remaining()
	if expectedBack && r.live.moving(id) { // The login of its live move should not be abandoned.
		within = max(within, withdrawalOvertime)
	}
	if expectedBack && info.State == served.Open {
		r.tracker.evicted(info, e.sampleFor(l.destination), now) // This comes before the close, because the client may be back at once.
	}
	if failed.rejections > 0 {
		fewAreRejected := e.Results.Fallbacks[failed.reason] <= max(maxRefused, e.Results.Moved)
		r.tracker.rejected(info.Key, failed.own && fewAreRejected)
	}
	c.Close(e.goal.Reason, within)
	e.Closed++
	if info.Assigned {
		e.assigned++
	}
}
