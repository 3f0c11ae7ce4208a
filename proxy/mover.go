package proxy

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Reasons of [Mover.Staying], in addition to those of [relay.Stay]. They are part of the API and the metrics.
const (
	staysConnecting = "connecting" // no endpoint served it at the last try, or it was moving to another one
	staysCalls      = "calls"      // it is for gRPC, and has not moved with [Mover.NextCalls]: it is closed between two calls
	staysRequests   = "requests"   // it is for HTTP: the next process gets the requests after the current one
	staysRemoved    = "removed"    // the next process does not have its listener or its upstream
)

// Receiver is what the process has that connections move to.
type Receiver struct {
	Listeners []string // names
	Upstreams []string // names

	CallListeners []string // those of Listeners that adopt gRPC connections; none from an older version
}

// Mover moves the connections of listeners to another process, in batches. Its methods must not be called concurrently.
type Mover struct {
	listeners []*Listener
	to        Receiver
	round     []*conn          // to be tried before Next returns none; nil between rounds
	stays     map[*conn]string // why those stay that were tried; "" if they have ended

	detachedCalls  chan detachedCalls // results of DetachCalls
	detachingCalls int                // results that NextCalls has not read
}

// NewMover returns a mover for the connections of the listeners, which have the same relay. It moves those that the
// receiver can adopt.
func NewMover(listeners []*Listener, to Receiver) *Mover {
	return &Mover{listeners: listeners, to: to, stays: make(map[*conn]string)}
}

// Next detaches up to n connections, which nobody serves until the caller is done with them. It returns none once each
// connection has been tried. After that it starts again, for connections that could not move before.
func (m *Mover) Next(n int) []*Moving {
	if m.round == nil {
		// Those that were accepted together lie together in memory. In this order whole pages become free, and the other
		// process can use them.
		m.round = all(m.listeners)
		slices.SortFunc(m.round, func(a, b *conn) int { return cmp.Compare(a.id, b.id) })
	}
	for len(m.round) > 0 {
		batch := m.round[:min(n, len(m.round))]
		m.round = m.round[len(batch):]
		moving := m.detach(batch)
		clear(batch) // to free the memory of connections that have moved
		if len(moving) > 0 {
			return moving
		}
	}
	m.round = nil
	return nil
}

func (m *Mover) detach(batch []*conn) []*Moving {
	served := make([]*conn, 0, len(batch))
	pairs := make([]relay.Pair, 0, len(batch))
	for _, c := range batch {
		pair, why := m.pairOf(c)
		if why != "" {
			m.stays[c] = why
			continue
		}
		served, pairs = append(served, c), append(pairs, pair)
	}
	if len(pairs) == 0 {
		return nil
	}
	moving := make([]*Moving, 0, len(pairs))
	for i, r := range m.listeners[0].relay.Detach(pairs) {
		c, d := served[i], r.Detached
		if d == nil {
			m.stays[c] = string(r.Stays)
			if r.Stays == "" && !c.closing.Load() { // A live move has taken the pair meanwhile.
				m.stays[c] = staysConnecting
			}
			continue
		}
		delete(m.stays, c)
		moving = append(moving, &Moving{Moved: c.save(d), Files: []int{d.Client, d.Upstream}, conn: c, detached: d})
	}
	return moving
}

// pairOf returns the pair of a connection, or why it cannot move.
func (m *Mover) pairOf(c *conn) (pair relay.Pair, stays string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.client.protocol().requests:
		return nil, staysRequests
	case c.client.protocol().calls:
		return nil, staysCalls
	case c.phase != phaseServed:
		return nil, staysConnecting
	case !slices.Contains(m.to.Listeners, c.listener.name), !slices.Contains(m.to.Upstreams, c.endpoint.lease.Upstream()):
		return nil, staysRemoved
	}
	return c.pair, ""
}

// Staying counts the live connections that have not moved, by reason.
func (m *Mover) Staying() map[string]int {
	counts := make(map[string]int)
	stays := make(map[*conn]string, len(m.stays))
	for _, l := range m.listeners {
		l.conns.each(func(c *conn) bool {
			switch why, tried := m.stays[c]; {
			case !tried:
				counts[staysConnecting]++ // it came after the last try
			case why != "":
				stays[c] = why
				counts[why]++
			}
			return true
		})
	}
	m.stays = stays // without those that have ended
	return counts
}

// Moving is a connection that nobody serves, because it moves to another process. Exactly one of Resume, Release and Close
// must be called, once.
type Moving struct {
	Moved Moved
	Files []int // descriptors of the client and, except for gRPC, of the endpoint; they belong to this process

	conn     *conn
	detached interface {
		Resume()
		Release()
		Close(why relay.Reason)
	}
}

// Resume serves the connection again, as if nothing had happened.
func (m *Moving) Resume() { m.detached.Resume() }

// Release forgets the connection, which another process serves from now on. That one writes its line in the access log.
func (m *Moving) Release() {
	c := m.conn
	m.detached.Release()
	c.release(balancer.Broken)
	c.listener.moved.Add(1)
	c.leave()
	c.listener.serving.Done()
}

// Close closes the connection without serving it again, for a reason as in the access log. It is for a connection of which
// nobody knows whether the other process has served it.
func (m *Moving) Close(why string) { m.detached.Close(relay.Reason(why)) }
