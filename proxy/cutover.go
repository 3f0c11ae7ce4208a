package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
)

// cutoverTimeout is how long each stage of a cutover may take. The state machine gets up to three such periods.
const cutoverTimeout = 3 * time.Second

// stage is the progress of a cutover.
type stage uint8

const (
	starting  stage = iota // The streams are being added.
	aligning               // Each direction is relayed up to its next packet boundary.
	moving                 // The state machine decides where bytes go.
	rejoining              // The client and one endpoint are relayed until they can be a pair again.
	ending                 // The streams are being closed.
	over
)

// cutover runs a [takeover.Move] on three streams. All its methods are events of one group of the relay. Streams only collect what they
// receive; step does the rest at the end of each turn.
type cutover struct {
	*liveMove
	group    relay.Group
	saved    relay.Saved // the counts and limits of the pair
	machine  *takeover.Move
	stage    stage
	began    time.Time
	deadline time.Time // When the current stage times out.

	legs   [3]*leg // by takeover.Peer
	server *leg    // the endpoint that serves the client
	result served.MoveResult
	end    relay.Result // why the connection ends
}

// moveError says in the access log why a live move has ended a connection.
type moveError takeover.Reason

func (e moveError) Error() string { return "the live move failed: " + takeover.Reason(e).Text() }

// startCutover takes over a detached pair and next. If it returns false, it has taken neither.
func startCutover(m *liveMove, d *relay.Detached, next *reach.Endpoint) bool {
	if !d.CanSplit() {
		return false
	}
	h := &cutover{liveMove: m, began: time.Now()}
	for peer := range h.legs {
		h.legs[peer] = h.newLeg(takeover.Peer(peer))
	}
	h.server = h.legs[takeover.Old]
	h.group = m.conn.listener.relay.NewGroup(relay.GroupOptions{Loop: d.Saved.Loop, Turn: h.step, Tick: func() {}})
	if err := h.legs[takeover.New].add(h.group, next); err != nil {
		h.group.Release()
		return false
	}
	h.saved = d.Split(h.group, h.legs[takeover.Client].begin, h.server.begin)
	h.group.Do(func() { h.enter(aligning) })
	return true
}

func (h *cutover) enter(s stage) {
	h.stage, h.deadline = s, time.Now().Add(h.conn.listener.cutoverTimeout)
}

func (h *cutover) overdue() bool { return time.Now().After(h.deadline) }

func (h *cutover) step() {
	if h.stage == starting || h.stage == over {
		return
	}
	if client, why := h.legs[takeover.Client], h.abortReason(); why != "" && !client.closed {
		h.end.Reason = why
		client.received = nil
		client.close()
	}
	if h.stage == aligning {
		h.align()
	}
	if h.stage == moving {
		h.move()
	}
	if h.stage == rejoining {
		h.rejoin()
	}
	if h.stage == ending {
		h.awaitEnd()
	}
}

// align starts the state machine when both directions are between two packets, and with WebSocket between two messages.
func (h *cutover) align() {
	client, f := h.legs[takeover.Client], h.movable
	client.forwardUntil(h.server, f.AtClientBoundary, f.ClientSkippable)
	h.server.forwardUntil(client, f.AtServerBoundary, f.ServerSkippable)
	switch {
	case client.closed || h.server.closed:
		h.stay(takeover.Closing)
	case h.legs[takeover.New].closed:
		h.stay(takeover.Unreachable)
	case f.AtClientBoundary() && f.AtServerBoundary():
		h.machine = f.session.Begin()
		h.enter(moving)
	case h.overdue():
		h.stay(takeover.TimedOut)
	default:
		client.stream.Pause(f.AtClientBoundary() || h.server.isFull())
		h.server.stream.Pause(f.AtServerBoundary() || client.isFull())
	}
}

// stay gives up before the state machine has started.
func (h *cutover) stay(why takeover.Reason) {
	h.result.Reason = why.String()
	h.legs[takeover.New].close()
	h.enter(rejoining)
}

// move feeds the state machine and does what it asks for.
func (h *cutover) move() {
	for _, l := range h.legs {
		if _, done := h.machine.Result(); !done {
			l.feed()
		}
	}
	if _, done := h.machine.Result(); !done && h.overdue() {
		h.machine.Timeout()
		h.enter(moving)
	}
	full := false
	for _, l := range h.legs {
		l.writePackets(h.machine.Output(l.peer))
		full = full || l.isFull()
	}
	if result, done := h.machine.Result(); done {
		h.conclude(result)
		return
	}
	if h.machine.WantsRedial() {
		h.redial()
	}
	for _, l := range h.legs {
		if l.stream != nil {
			l.stream.Pause(full || !h.machine.Reads(l.peer))
		}
	}
}

// redial connects to the old endpoint again, in the place of the new one.
func (h *cutover) redial() {
	h.legs[takeover.New].close()
	l := h.newLeg(takeover.New)
	h.legs[takeover.New] = l
	go func() {
		next, err := h.login.Redial(h.from)
		if err == nil {
			if err = l.add(h.group, &next); err != nil {
				next.Conn.Close()
				next.Release()
			}
		}
		h.group.Do(func() {
			if h.stage != moving {
				l.close()
				return
			}
			h.machine.Redialed(err == nil)
		})
	}()
}

// conclude acts on the result of the state machine.
func (h *cutover) conclude(r takeover.Result) {
	client, old, next := h.legs[takeover.Client], h.legs[takeover.Old], h.legs[takeover.New]
	h.result.Reason = r.Reason.String()
	switch r.Outcome {
	case takeover.Moved:
		previous := h.conn.replaceEndpoint(next.endpoint, h.saved.ToUpstream+old.sent, h.saved.FromUpstream+old.read)
		h.saved.ToUpstream += old.sent
		h.saved.FromUpstream += old.read
		h.result.Outcome, h.result.Endpoint = served.Moved, next.endpoint.Lease.Addr()
		h.server, old.endpoint, next.endpoint = next, previous, reach.Endpoint{}
		old.close()
	case takeover.Stayed:
		next.close()
	default:
		if !client.closed {
			h.end = relay.Result{Reason: relay.Reason(h.reason), Err: moveError(r.Reason)}
			if h.machine.MayDisconnect() {
				client.write(h.conn.finalPacket(gracefulCloseFor(h.reason)))
			}
		}
		h.closeAll()
		return
	}
	client.stopDecoding(h.server)
	h.server.stopDecoding(client)
	h.enter(rejoining)
}

// rejoin gives the client and its endpoint back to the relay. With TLS 1.3 that must wait until the new endpoint is between two records.
func (h *cutover) rejoin() {
	client, l := h.legs[takeover.Client], h.conn.listener
	client.forwardAll(h.server)
	h.server.forwardAll(client)
	if client.closed || h.server.closed {
		h.closeAll()
		return
	}
	o := relay.Options{Counters: &l.bytes, Follow: h.movable}
	switch pair := l.relay.Join(client.stream, h.server.stream, h.counts(), o, h.conn.done); {
	case pair != nil:
		h.result.Pause = time.Since(h.began)
		h.leave(pair)
	case h.overdue():
		h.closeAll()
	default:
		client.stream.Pause(h.server.isFull())
		h.server.stream.Pause(client.isFull())
	}
}

// counts returns the state of the pair with what has passed during the cutover.
func (h *cutover) counts() relay.Saved {
	s, client := h.saved, h.legs[takeover.Client]
	s.FromClient, s.ToClient = s.FromClient+client.read, s.ToClient+client.sent
	s.FromUpstream, s.ToUpstream = s.FromUpstream+h.server.read, s.ToUpstream+h.server.sent
	if client.read > 0 {
		s.Client.Silence = 0
	}
	return s
}

// closeAll ends the connection. The endpoints get no DISCONNECT, so that they publish the will.
func (h *cutover) closeAll() {
	switch client := h.legs[takeover.Client]; {
	case h.end.Reason != "":
	case client.closed:
		h.end = client.ending(relay.ClientClosed, relay.ClientReset)
	case h.server.closed:
		h.end = h.server.ending(relay.UpstreamClosed, relay.UpstreamReset)
	default:
		h.end.Reason = relay.Reason(h.reason)
	}
	h.result = served.MoveResult{Outcome: served.Ended, Reason: cmp.Or(h.result.Reason, takeover.Closing.String())}
	h.cancel()
	for _, l := range h.legs {
		l.close()
	}
	h.enter(ending)
}

// awaitEnd writes the line of the access log when the relay has closed the client and its endpoint, which takes a limited time.
func (h *cutover) awaitEnd() {
	if !h.legs[takeover.Client].gone || !h.server.gone {
		return
	}
	s := h.counts()
	h.end.FromClient, h.end.ToClient, h.end.FromUpstream, h.end.ToUpstream = s.FromClient, s.ToClient, s.FromUpstream, s.ToUpstream
	h.conn.done(h.end)
	h.leave(nil)
}

func (h *cutover) leave(pair relay.Pair) {
	h.stage = over
	h.group.Release()
	h.finish(h.result, pair)
}
