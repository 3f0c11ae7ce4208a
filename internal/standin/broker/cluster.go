package broker

import (
	"slices"
	"sync"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"
)

// Cluster simulates an EMQX cluster for tests. It holds the sessions and the retained messages of all its nodes.
type Cluster struct {
	// EditPayloads, if set before the first node starts, rewrites every payload, as a message.publish hook can.
	EditPayloads func([]byte) []byte

	mu             sync.Mutex
	faultChanged   sync.Cond                  // Wakes nodes that simulate a hang.
	sessions       map[string][]*session      // By client id. An id can have several, because an isolated node ([Alone]) keeps its own.
	retained       map[string]retainedMessage // By topic.
	sharedCounters map[string]int             // The round-robin counter of each shared subscription. A SUBSCRIBE resets it.
}

// NewCluster returns a cluster without nodes.
func NewCluster() *Cluster {
	c := &Cluster{sessions: make(map[string][]*session), retained: make(map[string]retainedMessage), sharedCounters: make(map[string]int)}
	c.faultChanged.L = &c.mu
	return c
}

// openSession gives an authenticated connection its session and its CONNACK.
func (c *Cluster) openSession(conn *conn, connect packets.Packet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := conn.client.ID
	s := c.findSession(id, conn.node)
	present := false
	if s != nil {
		present = c.takeOver(s, connect.Connect.Clean)
	}
	if !present {
		s = newSession(id)
		c.sessions[id] = append(c.sessions[id], s)
	}
	s.attach(conn, connect)
	conn.acknowledgeConnect(connect, present)
	s.resume()
}

// connClosed cleans up when nothing more can be read from a connection. It returns why the connection has ended, or nil after the client's
// DISCONNECT.
func (c *Cluster) connClosed(conn *conn, readErr error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn.close(readErr)
	if conn.session != nil && !conn.node.killed() { // A killed node publishes no wills.
		c.goOffline(conn.session)
	}
	return conn.cause
}

// findSession returns the session that a client can take over on a node, or nil.
func (c *Cluster) findSession(id string, n *Node) *session {
	for _, s := range c.sessions[id] {
		if n.sharesSessions(s.node) {
			return s
		}
	}
	return nil
}

// allSessions iterates over the sessions of all nodes. The caller may end them meanwhile.
func (c *Cluster) allSessions(yield func(*session) bool) {
	for _, sessions := range c.sessions {
		for _, s := range sessions {
			if !yield(s) {
				return
			}
		}
	}
}

// takeOver ends the previous connection of a session, and reports whether the session continues. The behaviour depends on the version of
// the node that has the session.
func (c *Cluster) takeOver(s *session, cleanStart bool) (present bool) {
	version := s.node.opts.Version
	if s.conn != nil {
		s.conn.disconnect(packets.ErrSessionTakenOver)
		if version == EMQX44 {
			s.will = nil
		}
	}
	s.detach()
	endsWithConnection := s.expiry == 0 && version == EMQX63
	if cleanStart || endsWithConnection {
		c.endSession(s)
		return false
	}
	if s.willDelay == 0 {
		c.publishWill(s)
	}
	return true
}

// goOffline handles the end of a session's connection: it publishes the will and ends the session, at once or with timers.
func (c *Cluster) goOffline(s *session) {
	endsWithWebSocket := s.expiry == 0 && s.conn.socket.transport == overWebSocket
	if endsWithWebSocket && s.willDelay > 0 {
		s.will = nil // EMQX loses the will in this case.
	}
	s.detach()
	if s.expiry == 0 {
		c.endSession(s)
		return
	}
	c.after(s, s.expiry, c.endSession)
	if s.willDelay == 0 {
		c.publishWill(s)
	} else {
		c.after(s, s.willDelay, c.publishWill)
	}
}

// after calls f after d, unless the session is resumed or ended first.
func (c *Cluster) after(s *session, d time.Duration, f func(*session)) {
	var t *time.Timer
	t = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if slices.Contains(s.timers, t) {
			f(s)
		}
	})
	s.timers = append(s.timers, t)
}

func (c *Cluster) endSession(s *session) {
	s.detach()
	// The slice is copied, because allSessions may be ranging over it.
	others := slices.DeleteFunc(slices.Clone(c.sessions[s.id]), func(other *session) bool { return other == s })
	if len(others) == 0 {
		delete(c.sessions, s.id)
	} else {
		c.sessions[s.id] = others
	}
	c.publishWill(s)
	c.redispatchShared(s)
}

func (c *Cluster) publishWill(s *session) {
	if will := s.will; will != nil {
		s.will = nil
		c.route(s.node, *will)
	}
}

// dropSessionsOf ends the sessions of a node without their wills.
func (c *Cluster) dropSessionsOf(n *Node) {
	for s := range c.allSessions {
		if s.node == n {
			s.will = nil
			c.endSession(s)
		}
	}
}

func seconds(n uint32) time.Duration { return time.Duration(n) * time.Second }
