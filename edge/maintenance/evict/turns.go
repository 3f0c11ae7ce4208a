package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// moveLoginGrace is the minimum time that a graceful close gives a live move to finish its login, except in a kick, ban or revocation.
// Another eviction may have begun that move. The value is the extra time that live moves get when their node is about to stop.
const moveLoginGrace = withdrawalOvertime

// turnResult is what becomes of a connection whose turn in an eviction's queue has come.
type turnResult int

const (
	turnSkipped    turnResult = iota // It does not have to leave through this queue any more, or its endpoint has closed it.
	turnReconnect                    // It is closed, so that its client connects again.
	turnMoving                       // Its live move has begun.
	turnWaiting                      // Its live move begins when others have finished.
	turnRetryLater                   // Its live move is postponed, or has failed and the next attempt is not due yet.
)

// clientLeavesNode reports whether the client is on its way, or will be as soon as other live moves allow.
func (t turnResult) clientLeavesNode() bool { return t != turnSkipped && t != turnRetryLater }

// advanceQueue evicts the connections of a queue that are due. Each one in q.pending has its turn at a scheduled time. If it cannot leave
// then, it waits in q.waiting for other live moves to finish, or in q.retries after a failed or postponed one.
func (r *Reconciler) advanceQueue(e *eviction, q *queue, now time.Time) {
	if q.paused != "" {
		q.requeueAll()
		r.runTrialIfDue(e, q, now) // If a circuit breaker has paused the queue, one client may leave as a test.
		return
	}
	q.wakeRetries(now)
	for len(q.waiting) > 0 && !r.throttleUntilSessionsResume(e, q, now) {
		if r.takeTurn(e, q, q.waiting[0], now) == turnWaiting {
			break
		}
		q.dropFirstWaiting()
	}
	for q.isDue() && !r.throttleUntilSessionsResume(e, q, now) {
		q.untilNextTurn += q.interval
		r.evict(e, q, now)
	}
}

// evict gives the next pending connection its turn.
func (r *Reconciler) evict(e *eviction, q *queue, now time.Time) turnResult {
	c := q.pop()
	result := r.takeTurn(e, q, c, now)
	if result == turnWaiting {
		q.waiting = append(q.waiting, c)
	}
	return result
}

// takeTurn checks once more that a connection has to leave. Then it moves the client live if possible, or else closes the connection.
func (r *Reconciler) takeTurn(e *eviction, q *queue, c served.Conn, now time.Time) turnResult {
	info := c.Info()
	destination, selected := e.goal.selects(c, &info)
	if !selected {
		return turnSkipped
	}
	endpointIsBalanced := e.goal.Rebalance != nil && e.surplus[info.Endpoint] == 0
	if endpointIsBalanced {
		return turnSkipped
	}
	// The client's route has changed, for example with a list file that the route matches against. Nothing has checked that the new
	// upstream can take the client, so another scan has to queue it again.
	if destination != q.destination {
		e.queuesOutdated = true
		return turnSkipped
	}
	// An orphaned connection counts as dead: its endpoint has closed it, or its client has long been stalled. The client may already have
	// reconnected, so the tracker must not wait for it.
	if info.Orphaned {
		c.Close(e.goal.Reason, noGracePeriod)
		return turnSkipped
	}
	result := r.moveLive(e, q, c, &info, now)
	if result == turnReconnect {
		r.disconnect(e, q, c, &info, now)
	}
	return result
}

// disconnect closes a connection gracefully, within the time that its queue has left. Except after a kick, ban or revocation, the tracker
// follows the client until it is back.
func (r *Reconciler) disconnect(e *eviction, q *queue, c served.Conn, info *served.Info, now time.Time) {
	id := idOf(info)
	failed := r.live.failed[id.hash()]
	delete(r.live.failed, id.hash())

	expectedBack := !e.goal.expelsClients()
	within := q.timeLeft()
	if expectedBack && r.live.isMoving(id) {
		within = max(within, moveLoginGrace)
	}
	if expectedBack && info.State == served.Open {
		// Tracking begins before the close, because the client may be back at once.
		r.tracker.trackClose(info, e.monitorFor(q.destination), now)
	}
	if failed.rejections > 0 {
		// The nodes have rejected this client's live move, so they may refuse its reconnect too. If it failed while others moved (blamed), it
		// is excused: that refusal does not pause the eviction. But more rejected clients than moved ones suggest a fault of the nodes.
		rejectedClients := e.Results.Fallbacks[failed.reason]
		const alwaysTolerated = maxRefused
		maxExcused := max(alwaysTolerated, e.Results.Moved)
		excused := failed.blamed && rejectedClients <= maxExcused
		r.tracker.markMoveRejected(info.Key, excused)
	}
	c.Close(e.goal.Reason, within)
	e.Closed++
	if info.Assigned { // The broker chose the client id.
		e.assigned++
	}
}
