package proxy

import (
	"container/list"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// places are the limits that a connection counts towards.
type places byte

const (
	placed     places = 1 << iota // in listener.places
	placedByIP                    // in listener.perIP
)

// placeQueue counts connections towards [Settings].MaxConnections. Those beyond it wait for others to end, in the order of arrival.
type placeQueue struct {
	limit   atomic.Int64 // 0 means none.
	taken   atomic.Int64
	waiting atomic.Int64 // The length of entries, so that connections end without the lock while none waits.

	mu      sync.Mutex
	entries list.List // of *relay.Conn
}

// configure applies a limit, also to the connections that wait.
func (q *placeQueue) configure(limit int) {
	q.limit.Store(int64(limit))
	q.admitWaiting()
}

// take takes a place, if one is free and nobody waits for it.
func (q *placeQueue) take() bool { return q.waiting.Load() == 0 && take(&q.taken, int(q.limit.Load())) }

func (q *placeQueue) release() {
	q.taken.Add(-1)
	q.admitWaiting()
}

// await returns nil when a connection in its setup has got a place. Its errors and halfClose are those of [pacer.pass].
func (q *placeQueue) await(stream *relay.Conn, maxWaiting int, maxWait time.Duration, halfClose bool) error {
	e := q.enter(stream, maxWaiting)
	if e == nil {
		return errTooMany
	}
	q.admitWaiting() // a place may have become free just before
	until := time.Now().Add(maxWait)
	defer time.AfterFunc(maxWait, stream.Wake).Stop()
	for q.has(e) {
		err := stream.Park()
		switch {
		case err != nil:
		case !halfClose && stream.PeerClosed():
			err = errLeftQueue
		case !time.Now().Before(until):
			err = errTooMany
		}
		if err != nil && q.leave(e) {
			return err
		}
	}
	return nil
}

// admitWaiting gives free places to the connections that wait longest. It is called when there may be free ones.
func (q *placeQueue) admitWaiting() {
	if q.waiting.Load() == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for e := q.entries.Front(); e != nil && take(&q.taken, int(q.limit.Load())); e = q.entries.Front() {
		stream := e.Value.(*relay.Conn)
		q.remove(e)
		stream.Wake()
	}
}

// enter adds a connection, unless limit are on the list. Then it returns nil.
func (q *placeQueue) enter(stream *relay.Conn, limit int) *list.Element {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.entries.Len() >= limit {
		return nil
	}
	q.waiting.Add(1)
	return q.entries.PushBack(stream)
}

// remove takes an entry off the list. q.mu is held.
func (q *placeQueue) remove(e *list.Element) {
	q.entries.Remove(e)
	e.Value = nil // the mark of an entry that is off the list
	q.waiting.Add(-1)
}

// leave takes an entry off the list. It returns false if that has been done, because the connection has got its place.
func (q *placeQueue) leave(e *list.Element) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e.Value == nil {
		return false
	}
	q.remove(e)
	return true
}

func (q *placeQueue) has(e *list.Element) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return e.Value != nil
}

// take adds a connection to places. It returns false if limit is reached; a limit of 0 means none. Release the place
// with Add(-1).
func take(places *atomic.Int64, limit int) bool {
	for {
		n := places.Load()
		if limit > 0 && n >= int64(limit) {
			return false
		}
		if places.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// addressCounts counts the connections from each address. It has only those that were accepted under a limit.
type addressCounts struct {
	mu sync.Mutex
	by map[netip.Addr]int
}

// take counts a connection until release. It returns false if limit is reached.
func (c *addressCounts) take(a netip.Addr, limit int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by[a] >= limit {
		return false
	}
	c.by[a]++
	return true
}

func (c *addressCounts) release(a netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by[a]--; c.by[a] <= 0 {
		delete(c.by, a)
	}
}
