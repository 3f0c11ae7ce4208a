package grpcrelay

import "time"

// An HTTP/2 client that has used up its stream IDs must open a new connection (RFC 9113, 5.1.1). EMQX starts again at stream 1 instead,
// which is a protocol error. So mqedge closes such a connection before the IDs run out.

const (
	// retireAfterID is the stream ID from which a connection is retired. At 1,000 calls a second, the remaining eighth of the IDs leaves a
	// day and a half to find an idle moment.
	retireAfterID = (maxStreamID + 1) / 8 * 7
	// retireInterval is the minimum time between two retirements. It exceeds the 5 s that EMQX up to 5.8.8 takes to reconnect.
	retireInterval = int64(6 * time.Second)
	// A connection is preferably retired after it has been idle for minPause. After maxWaitForIdle, any idle moment will do.
	maxWaitForIdle = int64(5 * time.Second)
)

// agedClients has the connections that will soon run out of stream IDs, and retires (closes) them one at a time.
//
// Unlike [Client.Drain], it leaves a connection untouched until it is idle. Draining a connection that is never idle would hold up the
// other retirements, and would keep an upgrade from handing that connection to the next process.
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
		overdue := now-max(since, a.nextRetire) >= maxWaitForIdle
		if cl.mayRetire() && (paused || overdue) {
			a.nextRetire = now + retireInterval
			cl.announceClose(now)
			return
		}
	}
}

// mayRetire reports whether the connection has no call, and is neither closing nor about to be handed over.
func (cl *Client) mayRetire() bool {
	hasCall := !cl.Idle() || cl.headerBlockStreamID != 0
	leaving := cl.drain != notDraining || cl.AwaitsHandover()
	return !hasCall && !leaving
}
