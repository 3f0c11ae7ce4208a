package proxy

import (
	"container/list"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// limitSet is the set of limits that a connection counts towards.
type limitSet byte

const (
	listenerLimit limitSet = 1 << iota // MaxConnections, counted in listener.connLimit
	perIPLimit                         // MaxConnectionsPerIP, counted in listener.perIP
	halfOpenLimit                      // MaxHalfOpen, counted in listener.halfOpen; only setups have it, in their [places]
)

// connectionLimit counts connections towards [Settings].MaxConnections. Each connection within the limit has a place. Those beyond it
// wait for others to end, in the order of arrival.
type connectionLimit struct {
	limit   atomic.Int64 // 0 means none.
	taken   atomic.Int64
	waiting atomic.Int64 // The length of entries, so that connections end without the lock while none waits.

	mu      sync.Mutex
	entries list.List // of *relay.Conn
}

// configure applies a limit, also to the connections that wait.
func (l *connectionLimit) configure(limit int) {
	l.limit.Store(int64(limit))
	l.admitWaiting()
}

// take takes a place, if one is free and nobody waits for it.
func (l *connectionLimit) take() bool {
	return l.waiting.Load() == 0 && take(&l.taken, int(l.limit.Load()))
}

func (l *connectionLimit) release() {
	l.taken.Add(-1)
	l.admitWaiting()
}

// await returns nil when a connection in its setup has got a place. Its errors and halfClose are those of [pacer.pass].
func (l *connectionLimit) await(stream *relay.Conn, maxWaiting int, maxWait time.Duration, halfClose bool) error {
	e := l.enter(stream, maxWaiting)
	if e == nil {
		return errTooMany
	}
	l.admitWaiting() // a place may have become free just before
	until := time.Now().Add(maxWait)
	defer time.AfterFunc(maxWait, stream.Wake).Stop()
	for l.has(e) {
		err := stream.Park()
		switch {
		case err != nil:
		case !halfClose && stream.PeerClosed():
			err = errLeftQueue
		case !time.Now().Before(until):
			err = errTooMany
		}
		if err != nil && l.leave(e) {
			return err
		}
	}
	return nil
}

// admitWaiting gives free places to the connections that wait longest. It is called when there may be free ones.
func (l *connectionLimit) admitWaiting() {
	if l.waiting.Load() == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for e := l.entries.Front(); e != nil && take(&l.taken, int(l.limit.Load())); e = l.entries.Front() {
		stream := e.Value.(*relay.Conn)
		l.remove(e)
		stream.Wake()
	}
}

// enter adds a connection, unless limit are on the list. Then it returns nil.
func (l *connectionLimit) enter(stream *relay.Conn, limit int) *list.Element {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entries.Len() >= limit {
		return nil
	}
	l.waiting.Add(1)
	return l.entries.PushBack(stream)
}

// remove takes an entry off the list. l.mu is held.
func (l *connectionLimit) remove(e *list.Element) {
	l.entries.Remove(e)
	e.Value = nil // the mark of an entry that is off the list
	l.waiting.Add(-1)
}

// leave takes an entry off the list. It returns false if that has been done, because the connection has got its place.
func (l *connectionLimit) leave(e *list.Element) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Value == nil {
		return false
	}
	l.remove(e)
	return true
}

func (l *connectionLimit) has(e *list.Element) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return e.Value != nil
}

// take adds a connection to count. It returns false if limit is reached; a limit of 0 means none. Release the place
// with Add(-1).
func take(count *atomic.Int64, limit int) bool {
	for {
		n := count.Load()
		if limit > 0 && n >= int64(limit) {
			return false
		}
		if count.CompareAndSwap(n, n+1) {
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
