package maintenance_test

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// fault is what is wrong with a broker that passes its health check.
type fault string

const (
	healthy       fault = ""
	alone         fault = "alone"          // It is outside its cluster, and has its own sessions.
	notDelivering fault = "not delivering" // Sessions move to and from it, so a drain must not mistake it for one that is alone.
	full          fault = "full"           // It closes new connections, so logins go on to the next broker.
	slow          fault = "slow"           // A login takes slowLogin.
	hung          fault = "hung"           // It responds to nothing, and the clients whose session it has can connect nowhere.

	slowLogin = 3 * time.Second
)

// loss is a session that stayed on a drained broker, while its client got a new one.
type loss struct {
	left    *conn
	witness *modelEdge // The client has returned through it.
	boots   int        // Of the witness at that time.
}

func (w *world) toggleFault(*modelEdge) {
	b := oneOf(w, w.brokers...)
	if b.fault != healthy {
		w.setFault(b, healthy)
		return
	}
	w.setFault(b, oneOf(w, alone, alone, alone, notDelivering, full, slow, hung))
}

func (w *world) setFault(b *broker, f fault) {
	if b.fault != f {
		w.logf("%s has the fault %q", b.name, f)
		w.seen[string(f)]++
		b.fault = f
	}
}

func (b *broker) sharesSessions(other *broker) bool {
	return b == other || b.side == other.side && b.fault != alone && other.fault != alone
}

// reach returns the broker that accepts a client, or nil. Like a login in the proxy, it tries one after the other.
func (p *process) reach(c *client, s side) *broker {
	if p.edge.w.refusing[s] || c.rejected || c.session != nil && c.session.side == s && c.session.fault == hung {
		return nil
	}
	return p.leastLoaded(slices.DeleteFunc(p.pool(s), func(b *broker) bool { return b.fault == full || b.fault == hung }))
}

// login gives a client its session or a new one, and returns what the broker tells it.
func (w *world) login(c *client, b *broker, through *modelEdge) served.Session {
	expired := c.expiry > 0 && w.now.Sub(c.disconnected) >= c.expiry
	found := c.session != nil && b.sharesSessions(c.session) && !expired
	present := found || c.emptyOn == b && !expired
	// After a slow login or a late message, an edge cannot be sure that a client came after its session had expired, and so reports a loss.
	w.sessionMissed = w.sessionMissed || c.session != nil && !found && (!expired || w.chaotic) || c.emptyOn == b
	c.session, c.emptyOn = b, nil
	if !c.persistent || c.cleanStart {
		return served.Untold
	}
	// The edge knows only when it began to close the connection, so it takes a session for expired a little early.
	if c.left != nil && !found && (c.expiry == 0 || w.now.Sub(c.evicted) < c.expiry-tickLength) {
		w.logf("%s has lost its session", c.id)
		w.losses = append(w.losses, loss{c.left, through, through.boots})
	}
	if present {
		return served.Resumed
	}
	return served.Missing
}
