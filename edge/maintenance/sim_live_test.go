package maintenance_test

import (
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// liveMove is a live move in flight.
type liveMove struct {
	done func(served.MoveResult)
	// awaited is set if the operator relied on the client's return when the eviction began.
	awaited bool
}

// Obstacle keeps every fourth client from moving live.
func (c *conn) Obstacle() string {
	if c.client.key%4 == 0 {
		return "clean_session"
	}
	return ""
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
	if c.failedIn == p && w.now.Sub(c.failedAt) < time.Minute {
		w.violate(noFlapping, "%s has tried %s again after %v", p.name, c.client.id, w.now.Sub(c.failedAt))
	}
	w.seen["live "+why]++
	c.client.evicted = w.now
	c.live, c.released = &liveMove{done, p.awaits(c.broker) && p == p.edge.process}, w.chance(30)
}

// finish ends the live move of a connection, if it has one.
func (c *conn) finish(result served.MoveResult) {
	if c.live == nil {
		return
	}
	w, outcome := c.process.edge.w, [...]string{served.Stayed: "stayed", served.Moved: "moved", served.Ended: "lost"}[result.Outcome]
	w.logf("%s has %s; it is at %s", c.client.id, outcome, c.broker.name)
	w.seen[outcome]++
	switch {
	case result.Outcome == served.Stayed:
		c.failedIn, c.failedAt = c.process, w.now
	case result.Outcome == served.Ended && c.client.persistent && c.live.awaited:
		c.client.left = c
	}
	c.live.done(result)
	c.live, c.released = nil, false
}

// finishLiveMoves ends some of the live moves. The others take longer.
func (w *world) finishLiveMoves() {
	for _, client := range w.clients {
		c := client.conn
		if c == nil || c.live == nil {
			continue
		}
		if c.live.awaited = c.live.awaited && c.process.awaits(c.broker); w.chance(40) {
			continue
		}
		switch to := c.process.pick(c.broker.side); {
		case c.state == served.Closing || w.chance(10) || c.broker.fault == hung || to != nil && to.fault == hung:
			w.disconnect(client)
		case to == nil || to == c.broker || c.renames != c.process.renames:
			c.finish(served.MoveResult{Reason: served.NoEndpoint})
		case w.refusing[to.side] || to.fault == full || w.chance(15):
			c.finish(served.MoveResult{Reason: "refused"})
		case to.fault == slow && w.chance(50): // The login goes on.
		case !to.sharesSessions(c.broker):
			if !client.cleanStart && client.expiry == 0 { // The others speak MQTT 5.
				client.emptyOn = to
			}
			c.finish(served.MoveResult{Reason: served.SessionMissing, Endpoint: to.address, LeftEmpty: client.emptyOn == to})
		default:
			c.broker, client.session, client.emptyOn = to, to, nil
			c.finish(served.MoveResult{Outcome: served.Moved, Endpoint: to.address})
		}
	}
}
