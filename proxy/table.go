package proxy

import (
	"sync"
	"sync/atomic"
)

// tableShards is the number of locks, so that connections on different cores rarely wait for each other.
const tableShards = 16

// table holds the live connections of a listener. The lists are linked through the connections, because a map needs a
// hundred bytes for each.
type table struct {
	n      atomic.Int64
	shards [tableShards]shard
}

type shard struct {
	mu   sync.Mutex
	head *conn
	_    [48]byte // fills a cache line
}

func (t *table) add(c *conn) {
	s := &t.shards[c.id%tableShards]
	s.mu.Lock()
	c.next = s.head
	if s.head != nil {
		s.head.prev = c
	}
	s.head = c
	s.mu.Unlock()
	t.n.Add(1)
}

func (t *table) remove(c *conn) {
	s := &t.shards[c.id%tableShards]
	s.mu.Lock()
	s.unlink(c)
	s.mu.Unlock()
	t.n.Add(-1)
}

func (t *table) len() int { return int(t.n.Load()) }

// tableBatch is how many connections each reads per lock. It is small, so that others do not wait noticeably.
const tableBatch = 256

// each calls f with the live connections until it returns false. Connections that are added meanwhile may be missed,
// and f may get connections that have just ended. No lock is held while f runs.
func (t *table) each(f func(*conn) bool) {
	var some [tableBatch]*conn
	bookmark := new(conn)
	for i := range t.shards {
		s := &t.shards[i]
		for more := true; more; {
			var n int
			n, more = s.take(some[:], bookmark)
			for _, c := range some[:n] {
				if !f(c) {
					s.forget(bookmark)
					return
				}
			}
		}
	}
}

// take fills some with the connections after the bookmark, or the first ones if the bookmark is not in the list. If
// there are more, it puts the bookmark after them.
func (s *shard) take(some []*conn, bookmark *conn) (n int, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.head
	if s.has(bookmark) {
		c = bookmark.next
		s.unlink(bookmark)
	}
	for ; c != nil && n < len(some); c = c.next {
		if c.listener != nil { // Otherwise it is the bookmark of another call.
			some[n] = c
			n++
		}
	}
	if c == nil {
		return n, false
	}
	bookmark.prev, bookmark.next = c.prev, c
	c.prev.next = bookmark
	c.prev = bookmark
	return n, true
}

// has reports whether c is in the list. The caller holds the lock.
func (s *shard) has(c *conn) bool { return c.prev != nil || s.head == c }

// unlink removes c from the list. The caller holds the lock.
func (s *shard) unlink(c *conn) {
	if c.prev != nil {
		c.prev.next = c.next
	} else {
		s.head = c.next
	}
	if c.next != nil {
		c.next.prev = c.prev
	}
	c.next, c.prev = nil, nil
}

// forget removes the bookmark when each stops early.
func (s *shard) forget(bookmark *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.has(bookmark) {
		s.unlink(bookmark)
	}
}
