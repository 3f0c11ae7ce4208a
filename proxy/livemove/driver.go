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
	rejoining              // The client and one endpoint are relayed until they can be a pair again.
	ending                 // The streams are being closed.
	over
)

// driver runs a [takeover.Move] on three streams. All its methods are events of one group of the relay. Streams only collect what they
// receive; step does the rest at the end of each turn.
type driver struct {
	*Move
	group    relay.Group
	saved    relay.Saved // the counts and limits of the pair
	machine  *takeover.Move
	stage    stage
	began    time.Time
	deadline time.Time // When the current stage times out, or the state machine gets its next tick.

	ready    chan<- string // Set while the search waits. It gets why no CONNECT may be sent, or "".
	rescue   chan struct{} // Closed when the search is to publish the will.
	rescuing bool

	loginFailed bool // A node has got CONNECT, so the client may yet lose its connection.
	searchEnded bool // No login is outstanding, and none will begin.
	abandoned   bool // There was a panic, so the state machine, the follower and the translator are not used any more.

	pressure backpressure

	legs   [3]*leg // by takeover.Peer
	server *leg    // the endpoint that serves the client
	result served.MoveResult
	end    relay.Result // why the connection ends
}

// Error says in the access log why a live move has ended a connection.
type Error takeover.Reason

func (e Error) Error() string { return "the live move failed: " + takeover.Reason(e).Text() }

// startDriver takes over a detached pair that can be split.
func startDriver(m *Move, detached *relay.Detached) *driver {
	d := &driver{Move: m, began: time.Now(), pressure: backpressure{alive: time.Now()}, rescue: make(chan struct{})}
	for peer := range d.legs {
		d.legs[peer] = d.newLeg(takeover.Peer(peer))
	}
	d.server = d.legs[takeover.Old]
	d.group = m.options.Relay.NewGroup(relay.GroupOptions{Loop: detached.Saved.Loop, Turn: func() { d.guard(d.step) }, Tick: func() {}})
	d.saved = detached.Split(d.group, d.legs[takeover.Client].begin, d.server.begin)
	d.do(func() { d.enter(aligning) })
	return d
}

// add gives the group the endpoint that has taken the session over. It is called from outside the group.
func (d *driver) add(e *reach.Endpoint) error {
	return d.group.Add(e.Conn, func(s relay.Stream) relay.Handler {
		l := d.legs[takeover.New]
		l.endpoint, l.sent = *e, uint64(e.Sent)
		l.Receive(e.Unread)
		if !d.abandoned {
			d.guard(d.machine.Accepted)
		}
		return l.begin(s)
	})
}

// do runs f as an event of the group, unless the move has been abandoned by then. It may be called from outside the group.
func (d *driver) do(f func()) {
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

// giveUp is called when no endpoint has taken the client.
func (d *driver) giveUp(why string) {
	d.result.Reason, d.ready = why, nil
	if d.machine == nil {
		d.enter(rejoining)
		return
	}
	d.machine.GiveUp(cmp.Or(takeover.ReasonNamed(why), takeover.Closing))
}

// stop ends a move that has not finished by itself. No login is outstanding.
func (d *driver) stop() {
	d.searchEnded = true
	if d.stage == moving {
		d.guard(d.machine.End)
	}
	d.deadline = time.Time{}
}

func (d *driver) enter(s stage) {
	d.stage, d.deadline = s, time.Now().Add(d.options.StageTimeout)
	if s == moving {
		d.deadline = time.Now().Add(d.options.StageTimeout / takeover.Patience)
	}
}

func (d *driver) overdue() bool { return time.Now().After(d.deadline) }

func (d *driver) step() {
	if d.stage == starting || d.stage == over {
		return
	}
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

// align starts the state machine when both directions are between two packets, and with WebSocket between two messages.
func (d *driver) align() {
	client, f := d.legs[takeover.Client], d.follower
	client.forwardUntil(d.server, f.AtClientBoundary, f.ClientSkippable)
	d.server.forwardUntil(client, f.AtServerBoundary, f.ServerSkippable)
	switch {
	case d.ready == nil:
	case client.closed || d.server.closed:
		d.answer(takeover.Closing.String())
	case f.AtClientBoundary() && f.AtServerBoundary():
		d.machine = f.session.Begin()
		d.enter(moving)
	case d.overdue():
		d.answer(served.MidPacket)
	}
	client.stream.Pause(f.AtClientBoundary() || d.server.isFull())
	d.server.stream.Pause(f.AtServerBoundary() || client.isFull())
}

// answer tells the search, if it waits, what keeps it from sending CONNECT.
func (d *driver) answer(obstacle string) {
	if d.ready != nil {
		d.ready <- obstacle
		d.ready = nil
	}
}

// move feeds the state machine and does what it asks for.
func (d *driver) move() {
	for _, l := range d.legs {
		if _, done := d.machine.Result(); !done {
			l.feed()
		}
	}
	if _, done := d.machine.Result(); !done && d.overdue() {
		d.tick()
	}
	for _, l := range d.legs {
		l.writePackets(d.machine.Output(l.peer))
	}
	if result, done := d.machine.Result(); done {
		d.conclude(result)
		return
	}
	d.clientGone.Store(d.legs[takeover.Client].closed)
	d.deserted.Store(d.machine.Deserted())
	if obstacle, decided := d.machine.Ready(); decided && d.ready != nil {
		switch {
		case obstacle == takeover.OldNodeSilent:
			d.options.From.Suspect()
		case obstacle == takeover.SlowClient && !d.loginFailed: // The client stays, but it may be minutes until the node's PINGRESP has been kept from it.
			d.report(served.MoveResult{Reason: served.SlowClient})
		}
		d.answer(obstacle.String())
	}
	if d.machine.WantsRescue() && !d.rescuing {
		d.rescuing = true
		d.legs[takeover.New].close()
		close(d.rescue)
	}
	d.pauseLegs()
}

// tick tells the state machine that time has passed.
func (d *driver) tick() {
	if d.pressure.delayedNodes(d.saved.Idle) {
		d.machine.Stall()
	} else {
		d.machine.Tick()
	}
	d.enter(moving)
}

// pauseLegs stops reading what could not be passed on.
func (d *driver) pauseLegs() {
	client, old, next := d.legs[takeover.Client], d.legs[takeover.Old], d.legs[takeover.New]
	d.pressure.observe(client)
	client.stream.Pause(old.isFull() || next.isFull() || d.pressure.floods(client) || !d.machine.Reads(takeover.Client))
	for _, node := range []*leg{old, next} {
		if node.stream != nil {
			node.stream.Pause(client.isFull() || node.isFull() || !d.machine.Reads(node.peer))
		}
	}
}

// conclude acts on the result of the state machine.
func (d *driver) conclude(r takeover.Result) {
	client, old, next := d.legs[takeover.Client], d.legs[takeover.Old], d.legs[takeover.New]
	if d.result.Reason = r.Reason.String(); r.Reason != takeover.SessionMissing {
		d.result.Endpoint, d.result.LeftEmpty = "", false
	}
	switch r.Outcome {
	case takeover.Moved:
		previous := d.options.Replace(next.endpoint, d.saved.ToUpstream+old.sent, d.saved.FromUpstream+old.read)
		d.saved.ToUpstream += old.sent
		d.saved.FromUpstream += old.read
		d.result.Outcome, d.result.Endpoint = served.Moved, next.endpoint.Lease.Addr()
		d.server, old.endpoint, next.endpoint = next, previous, reach.Endpoint{}
		old.close()
	case takeover.Ended:
		if !client.closed {
			c := d.closed()
			if c.why == "" {
				c = closing{d.options.Reason, d.options.FinalPacket}
			}
			d.end = relay.Result{Reason: c.why, Err: Error(r.Reason)}
			if d.machine.MayDisconnect() {
				client.write(c.final)
			}
		}
		d.closeAll()
		return
	}
	client.stopDecoding(d.server)
	d.server.stopDecoding(client)
	d.enter(rejoining)
}

// rejoin gives the client and its endpoint back to the relay. With TLS 1.3 that must wait until the new endpoint is between two records.
func (d *driver) rejoin() {
	client := d.legs[takeover.Client]
	client.forwardAll(d.server)
	d.server.forwardAll(client)
	if client.closed || d.server.closed {
		d.closeAll()
		return
	}
	o := relay.Options{Counters: d.options.Counters, Follow: Translating(d.follower, d.translator)}
	switch pair := d.options.Relay.Join(client.stream, d.server.stream, d.counts(), o, d.options.Done); {
	case pair != nil:
		d.result.Pause = time.Since(d.began)
		d.leave(pair)
	case d.overdue() && d.pressure.delayedNodes(d.saved.Idle):
		d.enter(rejoining)
	case d.overdue():
		d.closeAll()
	default:
		d.pressure.observe(client)
		client.stream.Pause(d.server.isFull())
		d.server.stream.Pause(client.isFull())
	}
}

// counts returns the state of the pair with what has passed during the move.
func (d *driver) counts() relay.Saved {
	s, client := d.saved, d.legs[takeover.Client]
	s.FromClient, s.ToClient = s.FromClient+client.read, s.ToClient+client.sent
	s.FromUpstream, s.ToUpstream = s.FromUpstream+d.server.read, s.ToUpstream+d.server.sent
	if s.Client.Silence += time.Since(d.began); client.read > 0 {
		s.Client.Silence = 0
	}
	return s
}

// closeAll ends the connection. The endpoints get no DISCONNECT, so that they publish the will.
func (d *driver) closeAll() {
	switch client := d.legs[takeover.Client]; {
	case d.end.Reason != "":
	case client.closed:
		d.end = client.ending(relay.ClientClosed, relay.ClientReset)
	case d.server.closed:
		d.end = d.server.ending(relay.UpstreamClosed, relay.UpstreamReset)
	default:
		d.end.Reason = cmp.Or(d.closed().why, d.options.Reason)
	}
	d.result.Outcome, d.result.Reason = served.Ended, cmp.Or(d.result.Reason, takeover.Closing.String())
	d.cancel()
	for _, l := range d.legs {
		l.close()
	}
	d.enter(ending)
}

// awaitEnd calls Done when the relay has closed the client and its endpoint, which takes a limited time.
func (d *driver) awaitEnd() {
	if !d.legs[takeover.Client].gone || !d.server.gone {
		return
	}
	if d.abandoned && !d.searchEnded { // The state machine would have waited for that.
		return
	}
	s := d.counts()
	d.end.FromClient, d.end.ToClient, d.end.FromUpstream, d.end.ToUpstream = s.FromClient, s.ToClient, s.FromUpstream, s.ToUpstream
	d.options.Done(d.end)
	d.leave(nil)
}

func (d *driver) leave(pair relay.Pair) {
	d.stage = over
	d.group.Release()
	var silence time.Duration
	if d.machine != nil {
		silence = d.counts().Client.Silence
	}
	d.finish(d.result, pair, silence)
}
