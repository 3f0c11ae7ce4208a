package grpcrelay

import "time"

const (
	// retireAfterID is 7/8 of all stream IDs. At 1,000 calls a second, the rest leaves a day and a half to find an idle moment.
	retireAfterID = (maxStreamID + 1) / 8 * 7
	// retireInterval exceeds the 5 s for which EMQX up to 5.8.8 does not replace a closed connection.
	retireInterval = int64(6 * time.Second)
	// maxRetirePauseWait limits the wait for an idle time of minPause. After that, any moment without an open call will do.
	maxRetirePauseWait = int64(5 * time.Second)
)

// agedClients has the connections that will soon run out of stream IDs, and retires (closes) them one at a time. A client without IDs must
// open a new connection (RFC 9113, 5.1.1), but EMQX continues with stream 1, which is a protocol error.
//
// It does not use [Client.Drain], because a connection that is never idle would hold up the others, and could not be handed over to the
// next process in an upgrade.
type agedClients struct {
	since      map[*Client]int64 // When each connection was added.
	nextRetire int64             // No connection is retired before this time.
}

// check adds a connection if it has used most of its stream IDs.
func (a *agedClients) check(cl *Client, now int64) {
	_, listed := a.since[cl]
	if aged := cl.highestStreamID > retireAfterID && !cl.closed; aged && !listed {
		a.since[cl] = now
	}
}

// retireOne begins to close one idle connection, if the next retirement is due.
func (a *agedClients) retireOne(now int64) {
	if now < a.nextRetire {
		return
	}
	for cl, since := range a.since {
		paused := now-cl.idleSince >= minPause
		overdue := now-max(since, a.nextRetire) >= maxRetirePauseWait
		if cl.mayRetire() && (paused || overdue) {
			a.nextRetire = now + retireInterval
			cl.announceClose(now)
			return
		}
	}
}

// mayRetire reports whether the connection has no call, and is neither closing nor about to be handed over.
func (cl *Client) mayRetire() bool {
	hasCall := !cl.Idle() || cl.blockStreamID != 0
	leaving := cl.drain != notDraining || cl.AwaitsHandover()
	return !hasCall && !leaving
}
