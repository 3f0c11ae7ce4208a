package proxy

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/relay"
)

// A gRPC connection has no endpoint of its own, and can only move between calls. So each one moves as soon as it is ready, without
// waiting for the others.

// SavedCalls is what a [Moved] connection has instead of a pair if it is for gRPC.
type SavedCalls struct {
	Stream relay.SavedStream
	Peer   access.SavedPeer
}

// detachedCalls is the result of detaching a gRPC connection.
type detachedCalls struct {
	conn   *conn
	pair   *callsPair
	stream *relay.DetachedStream // nil if the connection stays or has ended
	stays  relay.Stay
}

// CallListeners returns the names of the listeners that can adopt gRPC connections.
func CallListeners(listeners []*Listener) (names []string) {
	calls, _ := split(listeners, (*Settings).servesCalls)
	for _, l := range calls {
		names = append(names, l.name)
	}
	return names
}

// DetachCalls begins to detach the gRPC connections. Each may wait up to within for its open calls. The caller must then call
// NextCalls until it returns none.
func (m *Mover) DetachCalls(within time.Duration) {
	if len(m.to.CallListeners) == 0 {
		return
	}
	conns := callersOf(m.listeners)
	results := make(chan detachedCalls, len(conns))
	m.detachedCalls = results
	for _, c := range conns {
		c.mu.Lock()
		pair, served := c.pair.(*callsPair)
		c.mu.Unlock()
		if !served {
			continue
		}
		if !slices.Contains(m.to.CallListeners, c.listener.name) {
			m.stays[c] = staysRemoved
		} else if movable, ok := pair.Pair.(relay.StreamPair); ok {
			m.detachingCalls++
			movable.Detach(within, func(d *relay.DetachedStream, why relay.Stay) { results <- detachedCalls{c, pair, d, why} })
		}
	}
}

// NextCalls waits for a gRPC connection that is detached, and returns up to n that are. It returns none once each connection has
// been returned or stays.
func (m *Mover) NextCalls(n int) (moving []*Moving) {
	for ; m.detachingCalls > 0 && len(moving) < n && (len(moving) == 0 || len(m.detachedCalls) > 0); m.detachingCalls-- {
		d := <-m.detachedCalls
		if d.stream == nil {
			m.stays[d.conn] = string(d.stays)
			continue
		}
		delete(m.stays, d.conn)
		moved := d.conn.save(&relay.Detached{})
		moved.Calls = &SavedCalls{Stream: d.stream.Saved, Peer: d.pair.gate.peer.Save()}
		moving = append(moving, &Moving{Moved: moved, Files: []int{d.stream.FD}, conn: d.conn, detached: d})
	}
	return moving
}

func (d detachedCalls) Resume() { d.stream.Resume() }

func (d detachedCalls) Release() {
	d.stream.Release()
	d.conn.listener.callers.Add(-1)
}

func (d detachedCalls) Close(why relay.Reason) {
	d.pair.Close(why) // for the access log; nothing is sent
	d.stream.Close()
}
