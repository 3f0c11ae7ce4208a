package grpcrelay

import "time"

// drainState is how far the graceful close of a client's connection has come.
type drainState uint8

const (
	notDraining        drainState = iota
	drainAwaitingPause            // GOAWAY will be sent in the next pause between calls.
	drainGoAwaySent               // Waiting until the client acknowledges the PING that follows GOAWAY.
	drainClosing                  // The connection is closed as soon as no call is open.
)

const (
	// firstCallWait is how long a drain waits for the first call of a new connection. EMQX connects only when it has a call to make.
	firstCallWait = int64(time.Second)
	// minPause is how long a connection must be idle before it is closed. EMQX makes several hook calls for an MQTT client, each right
	// after the previous response. It loses a call that it sends while the connection is being closed.
	minPause = int64(20 * time.Millisecond)
	// maxPauseWait limits the wait for such a pause. After that, GOAWAY is sent as soon as no call is open.
	maxPauseWait = int64(time.Second)
)

// Drain closes the connection in the first pause between calls. Until then it serves calls as before, because EMQX loses
// calls if it gets GOAWAY earlier.
func (cl *Client) Drain() {
	if cl.drain == notDraining && !cl.closed {
		cl.drain, cl.drainDeadline = drainAwaitingPause, cl.group.now()+maxPauseWait
		cl.group.draining[cl] = struct{}{}
		cl.drainStep()
	}
}

// drainStep advances the drain if no call is open. It first sends GOAWAY and a PING, and closes the connection after the acknowledgement.
// Calls that the client has sent before it got GOAWAY are still served.
func (cl *Client) drainStep() {
	if cl.closed || len(cl.streams) > 0 {
		return
	}
	switch now := cl.group.now(); cl.drain {
	case drainAwaitingPause:
		awaitsFirstCall := cl.highestStreamID == 0 && now-cl.openedAt < firstCallWait
		awaitsPause := cl.highestStreamID > 0 && now-cl.idleSince < minPause && now < cl.drainDeadline
		if awaitsFirstCall || awaitsPause {
			return // Tick tries again
		}
		delete(cl.group.draining, cl)
		cl.announceClose(now)
	case drainClosing:
		cl.fail(connError{codeNoError, ""})
	}
}

// announceClose sends GOAWAY, and a PING whose acknowledgement shows that the client has seen GOAWAY. No call may be open.
func (cl *Client) announceClose(now int64) {
	cl.drain, cl.drainDeadline = drainGoAwaySent, now+int64(2*time.Second)
	cl.markDirty()
	cl.out = appendGoAway(cl.out, maxStreamID, codeNoError, "")
	cl.ping(func() {
		cl.drain = drainClosing
		cl.drainStep()
	})
}
