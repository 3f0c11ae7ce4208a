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

// connectionLimit enforces [Settings].MaxConnections. Each connection within the limit has a slot. Further connections wait for a free slot
// in a FIFO queue.
type connectionLimit struct {
	limit   atomic.Int64 // 0 means no limit.
	inUse   atomic.Int64
	waiting atomic.Int64 // The length of queue. It lets release skip the lock while the queue is empty.

	mu    sync.Mutex
	queue list.List // holds *relay.Conn
}

// configure applies a limit, also to the connections that wait.
func (l *connectionLimit) configure(limit int) {
	l.limit.Store(int64(limit))
	l.admitWaiting()
}

// tryAcquire acquires a slot, if one is free and no connection waits for it.
func (l *connectionLimit) tryAcquire() bool {
	return l.waiting.Load() == 0 && incrementBelow(&l.inUse, int(l.limit.Load()))
}

// forceAcquire acquires a slot even if that exceeds the limit.
func (l *connectionLimit) forceAcquire() { l.inUse.Add(1) }

func (l *connectionLimit) queueLength() int64 { return l.waiting.Load() }

// release frees a slot, which goes to the first connection in the queue.
func (l *connectionLimit) release() {
	l.inUse.Add(-1)
	l.admitWaiting()
}

// await queues a connection, and returns nil when it has a slot. The error is errRefusedByQueue if the queue is full or maxWait has passed,
// and net.ErrClosed if the stream is aborted. It is errLeftQueue if the client closes its side, unless mayHalfClose is set.
func (l *connectionLimit) await(stream *relay.Conn, maxWaiting int, maxWait time.Duration, mayHalfClose bool) error {
	e := l.enqueue(stream, maxWaiting)
	if e == nil {
		return errRefusedByQueue
	}
	l.admitWaiting() // A slot may have been released just before enqueue, while the queue was still empty.
	until := time.Now().Add(maxWait)
	defer time.AfterFunc(maxWait, stream.Wake).Stop()
	for l.isQueued(e) {
		err := stream.Park()
		switch {
		case err != nil:
		case !mayHalfClose && stream.PeerClosed():
			err = errLeftQueue
		case !time.Now().Before(until):
			err = errRefusedByQueue
		}
		if err != nil && l.cancel(e) {
			return err
		}
	}
	return nil
}

func (l *connectionLimit) admitWaiting() {
	if l.waiting.Load() == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for e := l.queue.Front(); e != nil && incrementBelow(&l.inUse, int(l.limit.Load())); e = l.queue.Front() {
		stream := e.Value.(*relay.Conn)
		l.remove(e)
		stream.Wake()
	}
}

// enqueue returns nil if the length of the queue has reached limit.
func (l *connectionLimit) enqueue(stream *relay.Conn, limit int) *list.Element {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queue.Len() >= limit {
		return nil
	}
	l.waiting.Add(1)
	return l.queue.PushBack(stream)
}

// remove takes an entry out of the queue. l.mu is held.
func (l *connectionLimit) remove(e *list.Element) {
	l.queue.Remove(e)
	e.Value = nil // marks the entry as removed
	l.waiting.Add(-1)
}

// cancel takes an entry out of the queue. It returns false if it is too late, because the connection already has a slot.
func (l *connectionLimit) cancel(e *list.Element) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Value == nil {
		return false
	}
	l.remove(e)
	return true
}

func (l *connectionLimit) isQueued(e *list.Element) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return e.Value != nil
}

// incrementBelow adds 1 to count unless count has reached limit, and reports whether it did. A limit of 0 means no limit.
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

// addressCounts counts the connections from each address. Connections to which MaxConnectionsPerIP did not apply are not counted.
type addressCounts struct {
	mu     sync.Mutex
	byAddr map[netip.Addr]int
}

// tryAcquire counts a connection until release. It returns false if limit is reached.
func (c *addressCounts) tryAcquire(a netip.Addr, limit int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAddr[a] >= limit {
		return false
	}
	c.byAddr[a]++
	return true
}

// forceAcquire counts a connection until release, whatever the limit is.
func (c *addressCounts) forceAcquire(a netip.Addr) { c.tryAcquire(a, math.MaxInt) }

func (c *addressCounts) release(a netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAddr[a]--; c.byAddr[a] <= 0 {
		delete(c.byAddr, a)
	}
}
