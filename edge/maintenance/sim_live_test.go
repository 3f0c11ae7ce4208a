package maintenance_test

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// liveMove is a live move in flight.
type liveMove struct {
	done func(served.MoveResult)
	// awaited is set if the operator relied on the client's return when the eviction began.
	awaited bool
	began   time.Time
}

// findings is what the live moves of a process have shown about the broker that they left.
type findings struct {
	silences             int // In a row.
	silent, endedSession time.Time
}

// Obstacle keeps every fourth client from moving live.
func (c *conn) Obstacle() string {
	if c.client.key%4 == 0 {
		return "clean_session"
	}
	return ""
}

// transient reports whether the session has expiry 0.
func (c *conn) transient() bool { return !c.client.persistent && !c.client.graced }

func (c *conn) Prospect() served.Prospect {
	switch {
	case c.Obstacle() != "":
		return served.Prospect{Remedy: served.Translate}
	case c.transient():
		return served.Prospect{Transient: true, Remedy: served.Grace}
	}
	return served.Prospect{}
}

func (c *conn) Move(why string, done func(served.MoveResult)) {
	p, w := c.process, c.process.edge.w
	w.logf("%s moves %s live from %s: %s", p.name, c.client.id, c.broker.name, why)
	w.checkLeave(c, why)
	destination, _ := c.Destination()
	down := c.demands().down && c.broker.withdrawn.IsZero() // A withdrawn broker is not checked any more.
	allowed := why == reason.EndpointDrained && !down || why == reason.Rebalanced
	if !allowed || !w.moveLive || c.Obstacle() != "" || c.live != nil || destination != c.Info().Upstream || !p.Takes(destination) {
		w.violate(liveIsAllowed, "%s has moved %s from %s as %s", p.name, c.client.id, c.broker.name, why)
	}
	found := p.found[c.broker.index]
	if found.silences >= 3 && w.now.Sub(found.silent) < 5*time.Second || c.transient() && w.now.Sub(found.endedSession) < time.Minute {
		w.violate(originIsFit, "%s has moved %s from %s despite %+v", p.name, c.client.id, c.broker.name, found)
	}
	c.failedAt = slices.DeleteFunc(c.failedAt, func(at time.Time) bool { return c.failedIn != p || w.now.Sub(at) >= time.Minute })
	if len(c.failedAt) >= 5 {
		w.violate(noFlapping, "%s has tried %s again after failures at %v", p.name, c.client.id, c.failedAt)
	}
	w.seen["live "+why]++
	c.client.evicted = w.now
	c.live, c.released = &liveMove{done, p.awaits(c.broker) && p == p.edge.process, w.now}, w.moveTime == 0 && w.chance(30) // A slow login comes before the takeover.
}

// finish ends the live move of a connection, if it has one.
func (c *conn) finish(result served.MoveResult) {
	if c.live == nil {
		return
	}
	w, outcome := c.process.edge.w, [...]string{served.Stayed: "stayed", served.Moved: "moved", served.Ended: "lost"}[result.Outcome]
	w.logf("%s has %s; it is at %s", c.client.id, outcome, c.broker.name)
	w.seen[outcome]++
	w.seen[result.Reason]++
	switch {
	case result.Reason == served.MidPacket: // No broker has seen a CONNECT.
	case result.Outcome == served.Stayed:
		c.failedIn, c.failedAt = c.process, append(c.failedAt, w.now)
	case result.Outcome == served.Ended && c.client.persistent && c.live.awaited:
		c.client.left = c
	}
	c.live.done(result)
	c.live, c.released = nil, false
}

// finishLiveMoves ends some of the live moves. The others take longer.
func (w *world) finishLiveMoves() {
	for _, e := range w.edges {
		for _, b := range w.brokers {
			if b.failing { // It may return with another version.
				e.process.found[b.index].endedSession = time.Time{}
			}
		}
	}
	for _, client := range w.clients {
		c := client.conn
		if c == nil || c.live == nil {
			continue
		}
		if c.live.awaited = c.live.awaited && c.process.awaits(c.broker); w.chance(40) || w.now.Sub(c.live.began) < w.moveTime {
			continue
		}
		found := &c.process.found[c.broker.index]
		switch to := c.process.pick(c.broker.side); {
		case c.state == served.Closing || w.chance(10):
			w.disconnect(client)
		case !client.vanished.IsZero() && w.now.Sub(client.vanished) >= maxSilence:
			w.disconnect(client)
		case !client.vanished.IsZero():
			c.finish(served.MoveResult{Reason: served.SlowClient})
		case c.broker.fault == hung:
			found.silences, found.silent = found.silences+1, w.now
			c.finish(served.MoveResult{Outcome: served.Ended, Reason: served.OldNodeSilent})
			w.disconnect(client)
		case to != nil && to.fault == hung:
			w.disconnect(client)
		case w.chance(5):
			c.finish(served.MoveResult{Reason: served.MidPacket})
		case to == nil || to == c.broker || c.renames != c.process.renames:
			c.finish(served.MoveResult{Reason: served.NoEndpoint})
		case w.refusing[to.side] || client.rejected || to.fault == full || w.chance(15):
			c.finish(served.MoveResult{Reason: "refused"})
		case to.fault == slow && w.chance(50): // The login goes on.
		case !to.sharesSessions(c.broker):
			if !client.cleanStart && client.expiry == 0 { // The others speak MQTT 5.
				client.emptyOn = to
			}
			c.finish(served.MoveResult{Reason: served.SessionMissing, Endpoint: to.address, LeftEmpty: client.emptyOn == to})
		case c.broker.endsSessions && c.transient():
			found.endedSession = w.now
			c.finish(served.MoveResult{Outcome: served.Ended, Reason: served.SessionEnded})
			w.disconnect(client)
		default:
			found.silences = 0
			c.broker, client.session, client.emptyOn = to, to, nil
			c.finish(served.MoveResult{Outcome: served.Moved, Endpoint: to.address})
		}
	}
}

// slowDrain empties a broker, by a drain or a withdrawal, while live moves take long or never end.
func slowDrain(seed uint64, tracing bool) *world {
	w := newWorld(seed, tracing)
	w.moveLive, w.moveTime = true, oneOf(w, 2*time.Second, 12*time.Second, time.Hour)
	// A terminating pod is stopped 10 s after drain.over, and its clients have to be back by then.
	b, turns, deadline := w.brokers[announcedBroker], w.over+2*tickLength, w.over+8*time.Second
	if e := w.edges[0]; w.chance(50) {
		b.withdrawn = w.now
	} else {
		w.give(&command{verb: drainVerb, edge: e, subjects: 1 << b.index}, func(co *maintenance.Coordinator, now time.Time) error {
			_, err := co.Drain(intent.Target{Endpoint: b.name}, intent.How{}, now)
			return err
		})
		w.meet()
		return w.watchPatientDrain(b)
	}
	for began := w.now; w.now.Sub(began) <= deadline+tickLength; {
		w.tick()
		for _, c := range w.clients {
			if c.conn == nil || c.conn.broker != b || c.conn.state != served.Open {
				continue
			}
			if took := w.now.Sub(began); took > deadline || took > turns && c.conn.Obstacle() != "" {
				w.violate(timeIsKept, "%s is still at %s after %v of a drain over %v", c.id, b.name, took, w.over)
			}
		}
	}
	return w
}

// watchPatientDrain follows an operator's drain for longer than any deadline that it might wrongly have.
func (w *world) watchPatientDrain(b *broker) *world {
	for began := w.now; w.now.Sub(began) <= w.over+time.Minute; {
		w.tick()
		for _, c := range w.clients {
			if c.conn != nil && c.conn.broker == b && c.conn.live != nil && c.conn.state != served.Open {
				w.violate(timeCostsNobody, "%s was closed in its live move after %v of a drain over %v", c.id, w.now.Sub(began), w.over)
			}
		}
	}
	return w
}
