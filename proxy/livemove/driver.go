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
	rejoining              // The driver relays between the client and one endpoint, until the relay can take them back.
	ending                 // The streams are being closed.
	over
)

// driver does the I/O of a live move, which moves a connected client to another EMQX node.
//
// Normally the relay forwards between the client and its endpoint, as a pair. The driver splits that pair, and handles three streams,
// called legs: the client, the old node and the new node. A state machine, [takeover.Move], decides where their bytes go. Logging in at
// other nodes blocks, so a separate goroutine does that. It is called the [search].
//
// The driver's methods run as events of one [relay.Group], and so never overlap. The legs only buffer what they receive. step processes
// those bytes at the end of each iteration of the event loop.
type driver struct {
	*Move
	group    relay.Group
	saved    relay.Saved // The pair's byte counts and timeouts, from when it was split.
	machine  *takeover.Move
	stage    stage
	began    time.Time
	deadline time.Time // When the current stage times out, or the state machine gets its next tick.

	searchWaiter chan<- string // Set while the search waits for permission to send CONNECT; see notifySearch.
	rescue       chan struct{} // Closed to make the search publish the will; see [takeover.Move.WantsRescue].
	rescuing     bool          // rescue has been closed.

	searchEnded bool // No login is in flight, and none will begin.
	abandoned   bool // There was a panic, so the state machine, the [Follower] and the [Rewriters] are not used any more.

	pressure backpressure

	legs   [3]*leg // by takeover.Peer
	server *leg    // the endpoint that serves the client
	result served.MoveResult
	end    relay.Result // why the connection ends
}

// Error says in the access log why a live move has ended a connection.
type Error takeover.Reason

func (e Error) Error() string { return "the live move failed: " + takeover.Reason(e).Text() }

// startDriver takes over the sockets of a detached pair. detached.CanSplit must be true.
func startDriver(m *Move, detached *relay.Detached) *driver {
	d := &driver{Move: m, began: time.Now(), pressure: backpressure{lastActive: time.Now()}, rescue: make(chan struct{})}
	for peer := range d.legs {
		d.legs[peer] = d.newLeg(takeover.Peer(peer))
	}
	d.server = d.legs[takeover.Old]
	d.group = m.options.Relay.NewGroup(relay.GroupOptions{Loop: detached.Saved.Loop, Turn: func() { d.guard(d.step) }, Tick: func() {}})
	d.saved = detached.Split(d.group, d.legs[takeover.Client].begin, d.server.begin)
	d.post(func() { d.enter(aligning) })
	return d
}

// add makes a leg of the endpoint that has taken the session over. It is called from outside the group.
func (d *driver) add(e *reach.Endpoint) error {
	return d.group.Add(e.Conn, func(s relay.Stream) relay.Handler {
		l := d.legs[takeover.New]
		l.endpoint = *e
		l.sent = uint64(e.Sent)
		l.Receive(e.Unread)
		if !d.abandoned {
			d.guard(d.machine.Accepted)
		}
		return l.begin(s)
	})
}

// post runs f as an event of the group, unless the move has been abandoned by then. It may be called from outside the group.
func (d *driver) post(f func()) {
	d.group.Do(func() {
		if !d.abandoned {
			d.guard(f)
		}
	})
}

// guard calls f, and abandons the move if that panics.
func (d *driver) guard(f func()) {
	if !d.guarded(f) {
		d.abandon()
	}
}

// abandon ends the connection after a panic.
func (d *driver) abandon() {
	if d.stage == over {
		return
	}
	d.abandoned = true
	d.end = relay.Result{Reason: relay.InternalError, Err: panics.ErrRecovered}
	d.result = served.MoveResult{Reason: served.InternalError}
	d.closeAll()
}

// giveUp is called when no endpoint has taken the client. If the state machine has not begun, the client simply goes on with its endpoint.
func (d *driver) giveUp(why string) {
	d.result.Reason = why
	d.searchWaiter = nil
	if d.machine == nil {
		d.enter(rejoining)
		return
	}
	d.machine.GiveUp(cmp.Or(takeover.ReasonNamed(why), takeover.Closing))
}

// stop is called when the search has ended, so that no login is in flight. It ends the move, unless that has finished by itself.
func (d *driver) stop() {
	d.searchEnded = true
	if d.stage == moving {
		d.guard(d.machine.End)
	}
	d.deadline = time.Time{}
}

// enter begins a stage, or restarts its timeout. While the state machine runs, the deadline is that of its next tick.
func (d *driver) enter(s stage) {
	timeout := d.options.StageTimeout
	if s == moving {
		timeout /= takeover.Patience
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
	d.legs[takeover.Client].sendReplies()
	if d.stage == aligning {
		d.align()
	}
	if d.stage == moving {
		d.move()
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
	client.forwardUntil(d.server, follower.AtClientBoundary, follower.ClientSkippable)
	d.server.forwardUntil(client, follower.AtServerBoundary, follower.ServerSkippable)
	if d.searchWaits() {
		d.beginIfAligned()
	}
	client.stream.Pause(follower.AtClientBoundary() || d.server.isFull())
	d.server.stream.Pause(follower.AtServerBoundary() || client.isFull())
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

// eitherSideClosed reports whether the client or the endpoint that serves it is closed.
func (d *driver) eitherSideClosed() bool { return d.legs[takeover.Client].closed || d.server.closed }

// searchWaits reports whether the search is waiting for permission to send CONNECT.
func (d *driver) searchWaits() bool { return d.searchWaiter != nil }

// notifySearch answers the waiting search. obstacle says why it must not send CONNECT, and "" permits it.
func (d *driver) notifySearch(obstacle string) {
	d.searchWaiter <- obstacle
	d.searchWaiter = nil
}

// rejoin gives the client and its endpoint back to the relay. With TLS 1.3, it must wait until the new endpoint is between two TLS records.
func (d *driver) rejoin() {
	client := d.legs[takeover.Client]
	client.forwardAll(d.server)
	d.server.forwardAll(client)
	if d.eitherSideClosed() {
		d.closeAll()
		return
	}
	o := relay.Options{Counters: d.options.Counters, Follow: d.rewriters.Around(d.follower)}
	pair := d.options.Relay.Join(client.stream, d.server.stream, d.counts(), o, d.options.Done)
	if pair == nil {
		d.awaitJoin()
		return
	}
	d.result.Pause = time.Since(d.began)
	d.leave(pair)
}

// awaitJoin keeps relaying while the streams cannot be joined. At the deadline the connection ends, unless backpressure from a slow client
// has caused the delay.
func (d *driver) awaitJoin() {
	client := d.legs[takeover.Client]
	switch {
	case d.pastDeadline() && d.pressure.delayedNodes(d.saved.Idle):
		d.enter(rejoining)
	case d.pastDeadline():
		d.closeAll()
	default:
		d.pressure.observe(client)
		client.stream.Pause(d.server.isFull())
		d.server.stream.Pause(client.isFull())
	}
}

// counts returns the saved state of the pair, with its byte counts and the client's silence brought up to date.
func (d *driver) counts() relay.Saved {
	client := d.legs[takeover.Client]
	s := d.saved
	s.FromClient += client.read
	s.ToClient += client.sent
	s.FromUpstream += d.server.read
	s.ToUpstream += d.server.sent
	if client.read > 0 {
		s.Client.Silence = 0
	} else {
		s.Client.Silence += time.Since(d.began)
	}
	return s
}

// closeAll ends the connection. The endpoints get no DISCONNECT, so that they publish the will.
func (d *driver) closeAll() {
	if d.end.Reason == "" {
		d.end = d.causeOfEnd()
	}
	d.result.Outcome = served.Ended
	d.result.Reason = cmp.Or(d.result.Reason, takeover.Closing.String())
	d.cancel()
	if !d.abandoned {
		d.legs[takeover.Client].finish(nil)
	}
	for _, l := range d.legs {
		l.close()
	}
	d.enter(ending)
}

// causeOfEnd returns why the connection ends. In order of priority: the client has closed, its endpoint has closed, a close was requested,
// or else [Options].Reason.
func (d *driver) causeOfEnd() relay.Result {
	if client := d.legs[takeover.Client]; client.closed {
		return client.endResult(relay.ClientClosed, relay.ClientReset)
	}
	if d.server.closed {
		return d.server.endResult(relay.UpstreamClosed, relay.UpstreamReset)
	}
	end := d.end
	end.Reason = cmp.Or(d.firstClose().reason, d.options.Reason)
	return end
}

// awaitEnd calls Done when the relay has closed the client and its endpoint, which takes a limited time.
func (d *driver) awaitEnd() {
	bothClosed := d.legs[takeover.Client].socketClosed && d.server.socketClosed
	if !bothClosed {
		return
	}
	// The connection must not be reported as done while a login is in flight. The state machine ensures that, unless it was abandoned.
	loginMayBeOutstanding := d.abandoned && !d.searchEnded
	if loginMayBeOutstanding {
		return
	}
	s := d.counts()
	d.end.FromClient, d.end.ToClient = s.FromClient, s.ToClient
	d.end.FromUpstream, d.end.ToUpstream = s.FromUpstream, s.ToUpstream
	d.options.Done(d.end)
	d.leave(nil)
}

// leave finishes the move. pair is nil if the connection has ended.
//
// The state machine sends PINGREQs of its own, which make the endpoint notice a silent client too late. If it has run, leave reports how
// long the client has really been silent, so that the caller can enforce the keepalive.
func (d *driver) leave(pair relay.Pair) {
	d.stage = over
	d.group.Release()
	var silence time.Duration
	if d.machine != nil {
		silence = d.counts().Client.Silence
	}
	d.finish(d.result, pair, silence)
}
