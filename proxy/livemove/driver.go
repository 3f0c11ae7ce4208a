package livemove

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
)

// stage is the progress of a driver.
type stage uint8

const (
	starting  stage = iota // The streams are being added.
	aligning               // Each direction is relayed up to its next packet boundary.
	moving                 // The state machine decides where bytes go.
	rejoining              // The driver forwards between the client and one node, until they can be joined as a pair again.
	ending                 // The streams are being closed.
	over
)

// driver does the I/O of a live move, which moves a connected client to another EMQX node.
//
// Normally the relay forwards between the client and its node ("upstream" or "server"), as a pair. The driver splits that pair, and handles
// three streams, called legs: the client, the old node and the new node. A state machine, [takeover.Move], decides where their bytes go.
// Logging in at other nodes blocks, so a separate goroutine does that. It is called the [search].
//
// The driver's methods run as events of one [relay.Group], and so never overlap. The legs only buffer what they receive. step processes
// those bytes at the end of each iteration of the event loop.
type driver struct {
	*Move // The whole attempt, shared with the search. Its follower tracks packet boundaries.

	group     relay.Group
	pairState relay.Saved // The pair's byte counts and timeouts, from when it was split.
	machine   *takeover.Move
	stage     stage
	began     time.Time
	deadline  time.Time // When the current stage times out, or the state machine gets its next tick.

	searchWaiter   chan<- string // Set while the search waits for permission to send CONNECT; see notifySearch.
	rescueSignal   chan struct{} // Closed to make the search publish a will that the new node may have lost.
	rescueSignaled bool

	searchEnded bool // No login is in flight, and none will begin.
	panicked    bool // The state machine and other code that parses packets must not run any more.

	pressure backpressure

	legs          [3]*leg // by takeover.Peer
	currentNode   *leg    // the node that serves the client
	moveResult    served.MoveResult
	connectionEnd relay.Result
}

// Error says in the access log why a live move has ended a connection.
type Error takeover.Reason

func (e Error) Error() string { return "the live move failed: " + takeover.Reason(e).Text() }

// startDriver takes over the sockets of a detached pair. detached.CanSplit must be true.
func startDriver(m *Move, detached *relay.Detached) *driver {
	d := &driver{Move: m, began: time.Now(), pressure: backpressure{lastActive: time.Now()}, rescueSignal: make(chan struct{})}
	for peer := range d.legs {
		d.legs[peer] = d.newLeg(takeover.Peer(peer))
	}
	d.currentNode = d.legs[takeover.Old]
	d.group = m.options.Relay.NewGroup(relay.GroupOptions{
		Loop: detached.Saved.Loop,
		Turn: func() { d.abandonOnPanic(d.step) },
		Tick: func() {}, // Each of the relay's ticks causes a Turn, so that step notices deadlines.
	})
	d.pairState = detached.Split(d.group, d.legs[takeover.Client].begin, d.currentNode.begin)
	d.post(func() { d.enter(aligning) })
	return d
}

// addNewNode starts the leg to the node that has taken the session over. It is called from outside the group.
func (d *driver) addNewNode(e *reach.Endpoint) error {
	return d.group.Add(e.Conn, func(s relay.Stream) relay.Handler {
		l := d.legs[takeover.New]
		l.endpoint = *e
		l.bytesSent = uint64(e.Sent)
		l.Receive(e.Unread)
		if !d.panicked {
			d.abandonOnPanic(d.machine.Accepted)
		}
		return l.begin(s)
	})
}

// post runs f as an event of the group, unless there has been a panic by then. It may be called from outside the group.
func (d *driver) post(f func()) {
	d.group.Do(func() {
		if !d.panicked {
			d.abandonOnPanic(f)
		}
	})
}

func (d *driver) abandonOnPanic(f func()) {
	if noPanic := d.closeOnPanic(f); !noPanic {
		d.abandon()
	}
}

// abandon ends the connection after a panic.
func (d *driver) abandon() {
	if d.stage == over {
		return
	}
	d.panicked = true
	d.connectionEnd = relay.Result{Reason: relay.InternalError, Err: panics.ErrRecovered}
	d.moveResult = served.MoveResult{Reason: served.InternalError}
	d.closeAll()
}

// onSearchFailed is called when no other node has taken the client. If the state machine has not begun, the client stays with its node.
func (d *driver) onSearchFailed(why string) {
	d.moveResult.Reason = why
	d.searchWaiter = nil
	if d.machine == nil {
		d.enter(rejoining)
		return
	}
	d.machine.GiveUp(cmp.Or(takeover.ReasonNamed(why), takeover.Closing))
}

// onSearchEnded ends the move, unless that has finished by itself. No login is in flight any more.
func (d *driver) onSearchEnded() {
	d.searchEnded = true
	if d.stage == moving {
		d.abandonOnPanic(d.machine.End)
	}
	d.deadline = time.Time{} // The current stage times out at once.
}

// enter begins a stage, or restarts its timeout. While the state machine runs, the deadline is that of its next tick.
func (d *driver) enter(s stage) {
	timeout := d.options.StageTimeout
	if s == moving {
		const machineTicksPerTimeout = takeover.Patience
		timeout /= machineTicksPerTimeout
	}
	d.stage = s
	d.deadline = time.Now().Add(timeout)
}

func (d *driver) pastDeadline() bool { return time.Now().After(d.deadline) }

// step does the work of the current stage. If that enters a later stage, it continues with that stage.
func (d *driver) step() {
	if d.stage == starting || d.stage == over {
		return
	}
	d.legs[takeover.Client].sendWebSocketReplies()
	if d.stage == aligning {
		d.align()
	}
	if d.stage == moving {
		d.runMachine()
	}
	if d.stage == rejoining {
		d.rejoin()
	}
	if d.stage == ending {
		d.awaitEnd()
	}
}

// align relays each direction up to the end of its current packet, or with WebSocket of its current message, and then pauses it.
func (d *driver) align() {
	client := d.legs[takeover.Client]
	follower := d.follower
	client.forwardUntil(d.currentNode, follower.AtClientBoundary, follower.ClientSkippable)
	d.currentNode.forwardUntil(client, follower.AtServerBoundary, follower.ServerSkippable)
	if d.searchWaits() {
		d.beginIfAligned()
	}
	client.stream.Pause(follower.AtClientBoundary() || d.currentNode.isFull())
	d.currentNode.stream.Pause(follower.AtServerBoundary() || client.isFull())
}

// beginIfAligned starts the state machine when both directions are between two packets. It ends the search if the connection closes before
// that, or if a packet takes too long.
func (d *driver) beginIfAligned() {
	aligned := d.follower.AtClientBoundary() && d.follower.AtServerBoundary()
	switch {
	case d.eitherSideClosed():
		d.notifySearch(takeover.Closing.String())
	case aligned:
		d.machine = d.follower.session.Begin()
		d.enter(moving)
	case d.pastDeadline():
		d.notifySearch(served.MidPacket)
	}
}

func (d *driver) eitherSideClosed() bool {
	return d.legs[takeover.Client].closed || d.currentNode.closed
}

func (d *driver) searchWaits() bool { return d.searchWaiter != nil }

// notifySearch answers the waiting search. obstacle says why it must not send CONNECT, and "" permits it.
func (d *driver) notifySearch(obstacle string) {
	d.searchWaiter <- obstacle
	d.searchWaiter = nil
}

// rejoin gives the client and its node back to the relay. With TLS 1.3, it must wait until the new node is between two TLS records.
func (d *driver) rejoin() {
	client := d.legs[takeover.Client]
	client.forwardAll(d.currentNode)
	d.currentNode.forwardAll(client)
	if d.eitherSideClosed() {
		d.closeAll()
		return
	}
	o := relay.Options{Counters: d.options.Counters, Follow: d.rewriters.Around(d.follower)}
	pair := d.options.Relay.Join(client.stream, d.currentNode.stream, d.updatedPairState(), o, d.options.Done)
	if pair == nil {
		d.awaitJoin()
		return
	}
	d.moveResult.Pause = time.Since(d.began)
	d.leave(pair)
}

// awaitJoin keeps relaying while the streams cannot be joined. At the deadline the connection ends, unless backpressure from a slow client
// has caused the delay.
func (d *driver) awaitJoin() {
	client := d.legs[takeover.Client]
	clientIdleTimeout := d.pairState.Idle
	switch {
	case d.pastDeadline() && d.pressure.grantExtension(clientIdleTimeout):
		d.enter(rejoining)
	case d.pastDeadline():
		d.closeAll()
	default:
		d.pressure.observe(client)
		client.stream.Pause(d.currentNode.isFull())
		d.currentNode.stream.Pause(client.isFull())
	}
}

// updatedPairState returns pairState with current byte counts, and with the time for which the client has sent nothing (Silence).
func (d *driver) updatedPairState() relay.Saved {
	client := d.legs[takeover.Client]
	s := d.pairState
	s.FromClient += client.bytesRead
	s.ToClient += client.bytesSent
	s.FromUpstream += d.currentNode.bytesRead
	s.ToUpstream += d.currentNode.bytesSent
	if client.bytesRead > 0 {
		s.Client.Silence = 0
	} else {
		s.Client.Silence += time.Since(d.began)
	}
	return s
}

// closeAll ends the connection. The nodes get no DISCONNECT, so that they publish the will.
func (d *driver) closeAll() {
	if d.connectionEnd.Reason == "" {
		d.connectionEnd = d.causeOfEnd()
	}
	d.moveResult.Outcome = served.Ended
	d.moveResult.Reason = cmp.Or(d.moveResult.Reason, takeover.Closing.String())
	d.cancel()
	if !d.panicked {
		d.legs[takeover.Client].sendFinal(nil) // No MQTT packet, but perhaps a WebSocket close frame.
	}
	for _, l := range d.legs {
		l.close()
	}
	d.enter(ending)
}

// causeOfEnd returns why the connection ends.
func (d *driver) causeOfEnd() relay.Result {
	if client := d.legs[takeover.Client]; client.closed {
		return client.endResult(relay.ClientClosed, relay.ClientReset)
	}
	if d.currentNode.closed {
		return d.currentNode.endResult(relay.UpstreamClosed, relay.UpstreamReset)
	}
	end := d.connectionEnd
	end.Reason = cmp.Or(d.firstCloseRequest().reason, d.options.Reason)
	return end
}

// awaitEnd calls Done when the relay has closed the client and its node, which takes a limited time.
func (d *driver) awaitEnd() {
	bothClosed := d.legs[takeover.Client].socketClosed && d.currentNode.socketClosed
	if !bothClosed {
		return
	}
	// The connection must not be reported as done while a login is in flight. The state machine ensures that, except after a panic.
	loginMayBeOutstanding := d.panicked && !d.searchEnded
	if loginMayBeOutstanding {
		return
	}
	s := d.updatedPairState()
	d.connectionEnd.FromClient, d.connectionEnd.ToClient = s.FromClient, s.ToClient
	d.connectionEnd.FromUpstream, d.connectionEnd.ToUpstream = s.FromUpstream, s.ToUpstream
	d.options.Done(d.connectionEnd)
	d.leave(nil)
}

// leave finishes the move. pair is nil if the connection has ended.
//
// The state machine's own PINGREQs restart the node's keepalive timer. So if it has run, leave reports how long the client has been
// silent, and the caller enforces the keepalive.
func (d *driver) leave(pair relay.Pair) {
	d.stage = over
	d.group.Release()
	var silence time.Duration
	if d.machine != nil {
		silence = d.updatedPairState().Client.Silence
	}
	d.finish(d.moveResult, pair, silence)
}
