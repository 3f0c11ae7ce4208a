package grpcrelay

import "time"

type drainState uint8

const (
	notDraining        drainState = iota
	drainAwaitingPause            // GOAWAY is sent as soon as no call is open
	drainGoAwaySent               // calls that the client sent before it got GOAWAY are served
	drainClosing
)

const (
	// firstCallWait is how long a new connection may take until its first call. EMQX connects only when it has one to
	// make.
	firstCallWait = int64(time.Second)
	// pause is how long a connection must be idle before it is closed. EMQX calls several hooks for a client, each right
	// after the previous response, and loses a call that crosses the close.
	pause = int64(20 * time.Millisecond)
	// maxPauseWait bounds the wait for a pause. Then any idle moment will do.
	maxPauseWait = int64(time.Second)
)

// Drain closes the connection in the first pause between calls. Until then it serves calls as before, because EMQX loses
// calls if it gets GOAWAY earlier.
func (cl *Client) Drain() {
	if cl.drain == notDraining && !cl.closed {
		cl.drain, cl.drainBy = drainAwaitingPause, cl.group.now()+maxPauseWait
		cl.group.draining[cl] = struct{}{}
		cl.drainStep()
	}
}

// drainStep sends GOAWAY and a PING to an idle client, and closes the connection after the acknowledgement. Calls that
// crossed the GOAWAY are served first.
func (cl *Client) drainStep() {
	if cl.closed || len(cl.streams) > 0 {
		return
	}
	switch now := cl.group.now(); cl.drain {
	case drainAwaitingPause:
		if cl.lastID == 0 && now-cl.opened < firstCallWait || cl.lastID > 0 && now-cl.idleSince < pause && now < cl.drainBy {
			return // Tick tries again
		}
		delete(cl.group.draining, cl)
		cl.announceClose(now)
	case drainClosing:
		cl.fail(connError{codeNoError, ""})
	}
}

// announceClose sends GOAWAY, and a PING whose acknowledgement shows that the client has seen it. No call may be open.
func (cl *Client) announceClose(now int64) {
	cl.drain, cl.drainBy = drainGoAwaySent, now+int64(2*time.Second)
	cl.markDirty()
	cl.out = appendGoAway(cl.out, maxStreamID, codeNoError, "")
	cl.ping(func() {
		cl.drain = drainClosing
		cl.drainStep()
	})
}
