package proxy

import (
	"sync"
	"sync/atomic"
)

// tableShards is the number of locks, so that connections on different cores rarely wait for each other.
const tableShards = 16

// table holds the open connections of a listener. Each shard is an intrusive doubly linked list, because a map would need a hundred bytes
// per connection.
type table struct {
	n      atomic.Int64
	shards [tableShards]shard
}

type shard struct {
	mu   sync.Mutex
	head *conn
	_    [48]byte // pads the shard to a cache line, against false sharing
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

// tableBatch is how many connections [table.each] copies while it holds a lock. It is small, so that add and remove hardly have to wait.
const tableBatch = 256

// each calls f with the open connections until f returns false. Connections that are added meanwhile may be missed, and f may get
// connections that have just ended. No lock is held while f runs, so a dummy conn in the list, the bookmark, keeps the position.
func (t *table) each(f func(*conn) bool) {
	var batch [tableBatch]*conn
	bookmark := new(conn)
	for i := range t.shards {
		s := &t.shards[i]
		for more := true; more; {
			var n int
			n, more = s.nextBatch(batch[:], bookmark)
			for _, c := range batch[:n] {
				if !f(c) {
					s.removeBookmark(bookmark)
					return
				}
			}
		}
	}
}

// nextBatch fills batch with the connections after the bookmark, or from the head if the bookmark is not in the list. If more connections
// follow, it inserts the bookmark before them.
func (s *shard) nextBatch(batch []*conn, bookmark *conn) (n int, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.head
	if s.has(bookmark) {
		c = bookmark.next
		s.unlink(bookmark)
	}
	for ; c != nil && n < len(batch); c = c.next {
		if c.listener != nil { // Otherwise c is the bookmark of a concurrent iteration.
			batch[n] = c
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

func (s *shard) removeBookmark(bookmark *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.has(bookmark) {
		s.unlink(bookmark)
	}
}
