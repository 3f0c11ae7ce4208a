package maintenance_test

import (
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// client is an MQTT client that connects again unless it has vanished.
type client struct {
	id         string
	key        uint64
	persistent bool
	cleanStart bool          // It has a persistent session, but never asks for the previous one.
	expiry     time.Duration // Of its session; 0 means never.
	graced     bool          // live_move.grace has raised its session expiry.
	oldTLS     bool          // An upgrade cannot pass its connection on.
	position   int           // It goes to green if the share is larger.
	delay      time.Duration // Before each attempt to connect again.
	rejected   bool          // Its account was deleted, so every broker refuses it.
	vanished   time.Time     // When it lost power, or zero. Its connection stays open.

	edge  *modelEdge // The one that it tries next.
	conn  *conn      // Nil while it is away.
	retry time.Time
	// accepted is when its slow login began, or zero.
	accepted, evicted, disconnected time.Time
	// session is the broker that has its session, and emptyOn one on which a live move has left an empty session.
	session, emptyOn *broker
	// left is the connection that a drain has closed, for as long as the session is still on its broker and the operator relies on its return.
	left      *conn
	refusedBy [edgeCount]bool
	evictions int // How often it was closed, except by a rebalance.
}

func (c *client) side(share int) side {
	if c.position < share {
		return green
	}
	return blue
}

// conn implements served.Conn.
type conn struct {
	served.Immovable
	client  *client
	process *process
	broker  *broker
	renames int // Of its upstream, when it connected.
	since   time.Time
	state   served.State
	found   served.Session

	live     *liveMove // Nil unless one is in flight.
	released bool      // During a live move, the pool does not count the connection any more.
	failedIn *process  // The latest process in which a live move has failed.
	failedAt []time.Time
}

func (c *conn) Info() served.Info {
	return served.Info{
		State: c.state, Listener: listener, Since: c.since, Upstream: c.broker.side.name(c.renames), Endpoint: c.broker.address,
		ClientID: c.client.id, Persistent: c.client.persistent, Expiry: c.client.expiry, Key: c.client.key,
	}
}

func (c *conn) Traits() group.Client { return c.client.traits() }

// traits gives each client its own user name and address, so that the ban of a group concerns exactly one.
func (c *client) traits() group.Client {
	return group.Client{ClientID: c.id, Username: c.id, Address: netip.AddrFrom4([4]byte{10, byte(c.key >> 8), byte(c.key), 1})}
}

// banFilter returns the filter by which operators ban the client.
func (c *client) banFilter() group.Filter {
	t := c.traits()
	return []group.Filter{{ClientID: t.ClientID}, {Username: t.Username}, {Network: netip.PrefixFrom(t.Address, 24).Masked()}}[c.key%3]
}

func (p *process) bans(c *client, now time.Time) bool {
	t := c.traits()
	return now.Before(p.coordinator.BannedUntil(t.ClientID, t.Username, t.Address))
}

func (c *conn) Destination() (upstream string, byShare bool) {
	p := c.process
	if p.bans(c.client, p.edge.now()) {
		return "", false
	}
	return c.client.side(p.share).name(p.renames), true
}

func (c *conn) Misplaced() bool { return true }

func (c *conn) Revoked() bool { return false }

func (c *conn) Close(why string, _ time.Duration) {
	w := c.process.edge.w
	w.logf("%s closes %s at %s: %s", c.process.name, c.client.id, c.broker.name, why)
	w.checkClose(c, why)
	c.state, c.client.evicted = served.Closing, w.now
}

func (c *conn) arrival() served.Arrival {
	i := c.Info()
	return served.Arrival{Key: i.Key, HasID: true, Persistent: i.Persistent, At: i.Since, Upstream: i.Upstream, Endpoint: i.Endpoint, Session: c.found}
}

func (w *world) runClients() {
	for _, c := range w.clients {
		switch {
		case c.conn == nil:
		case c.conn.state == served.Closing && (!w.chaotic || w.chance(80)): // The others are still in the middle of a packet.
			w.disconnect(c)
		case w.chaotic && w.random.IntN(200) == 0:
			w.logf("%s leaves by itself", c.id)
			w.disconnect(c)
		}
		if c.conn == nil && c.vanished.IsZero() && !w.now.Before(c.retry) {
			if w.chaotic && w.chance(40) {
				c.edge = oneOf(w, w.edges...)
			}
			w.connect(c)
		}
	}
}

func (w *world) disconnect(c *client) {
	p := c.conn.process
	c.conn.finish(served.MoveResult{Outcome: served.Ended, Reason: "closing"})
	p.conns = slices.DeleteFunc(p.conns, func(other *conn) bool { return other == c.conn })
	c.conn.state = served.Closing
	c.conn, c.retry, c.disconnected = nil, w.now.Add(c.delay), w.now
	if c.key%3 == 0 { // These clients go through the addresses of the edges in turn.
		c.edge = w.edges[(c.edge.index+1)%edgeCount]
	}
}

// connect makes one attempt. Its result depends on what the product has put in force, not on what the operator has asked for.
func (w *world) connect(c *client) {
	w.moment()
	c.retry = w.now.Add(c.delay)
	p, now := c.edge.process, c.edge.now()
	if p.bans(c, now) {
		return
	}
	s := c.side(p.share)
	b, waited := p.reach(c, s), min(w.now.Sub(c.accepted), slowLogin)
	if c.accepted.IsZero() {
		if waited = 0; b != nil && b.fault == slow {
			c.accepted, c.retry = w.now, w.now.Add(slowLogin)
			return
		}
	}
	if c.accepted = (time.Time{}); b == nil {
		c.refusedBy[c.edge.index] = true
		p.coordinator.Arrived(served.Arrival{Key: c.key, Persistent: c.persistent, At: now, Upstream: s.name(p.renames)}, now)
		return
	}
	c.conn = &conn{client: c, process: p, broker: b, renames: p.renames, since: now.Add(-waited), state: served.Open, found: w.login(c, b, c.edge)}
	c.left = nil
	p.conns = append(p.conns, c.conn)
	p.coordinator.Arrived(c.conn.arrival(), now)
	w.logf("%s connects through %s to %s", c.id, p.name, b.name)
}
