package proxy

import (
	"container/list"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// connectionLimit counts connections towards [Settings].MaxConnections. Each connection within the limit has a slot. Those beyond it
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

// tryAcquire acquires a slot, if one is free and no connection waits for it.
func (l *connectionLimit) tryAcquire() bool {
	return l.waiting.Load() == 0 && incrementBelow(&l.taken, int(l.limit.Load()))
}

// forceAcquire acquires a slot even if that exceeds the limit.
func (l *connectionLimit) forceAcquire() { l.taken.Add(1) }

func (l *connectionLimit) queueLength() int64 { return l.waiting.Load() }

// release frees a slot, which goes to the first connection in the queue.
func (l *connectionLimit) release() {
	l.taken.Add(-1)
	l.admitWaiting()
}

// await queues a connection, and returns nil when it has a slot. Its errors and halfClose are those of [pacer.pass].
func (l *connectionLimit) await(stream *relay.Conn, maxWaiting int, maxWait time.Duration, halfClose bool) error {
	e := l.enter(stream, maxWaiting)
	if e == nil {
		return errTooMany
	}
	l.admitWaiting() // A slot that was released just before enter found nobody in the queue.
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

// admitWaiting gives free slots to the connections that wait longest. It is called when there may be free ones.
func (l *connectionLimit) admitWaiting() {
	if l.waiting.Load() == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for e := l.entries.Front(); e != nil && incrementBelow(&l.taken, int(l.limit.Load())); e = l.entries.Front() {
		stream := e.Value.(*relay.Conn)
		l.remove(e)
		stream.Wake()
	}
}

// enter adds a connection to the queue. It returns nil if the length of the queue has reached limit.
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

// leave takes an entry off the list. It returns false if that has been done, because the connection has got its slot.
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

// incrementBelow adds 1 to count, unless that has reached limit, and reports whether it did. A limit of 0 means none.
func incrementBelow(count *atomic.Int64, limit int) bool {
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

// tryAcquire counts a connection until release. It returns false if limit is reached.
func (c *addressCounts) tryAcquire(a netip.Addr, limit int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by[a] >= limit {
		return false
	}
	c.by[a]++
	return true
}

// forceAcquire counts a connection until release, whatever the limit is.
func (c *addressCounts) forceAcquire(a netip.Addr) { c.tryAcquire(a, math.MaxInt) }

func (c *addressCounts) release(a netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by[a]--; c.by[a] <= 0 {
		delete(c.by, a)
	}
}
