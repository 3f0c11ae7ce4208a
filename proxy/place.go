package proxy

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// waitingList has the connections beyond MaxConnections that wait for others to end, in the order of arrival.
type waitingList struct {
	n       atomic.Int64 // its length, so that connections end without the lock while none waits
	mu      sync.Mutex
	entries list.List // of *relay.Conn
}

// enter adds a connection, unless limit are on the list. Then it returns nil.
func (w *waitingList) enter(stream *relay.Conn, limit int) *list.Element {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.entries.Len() >= limit {
		return nil
	}
	w.n.Add(1)
	return w.entries.PushBack(stream)
}

// remove takes an entry off the list. w.mu is held.
func (w *waitingList) remove(e *list.Element) {
	w.entries.Remove(e)
	e.Value = nil // the mark of an entry that is off the list
	w.n.Add(-1)
}

// leave takes an entry off the list. It returns false if that has been done, because the connection has got its place.
func (w *waitingList) leave(e *list.Element) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Value == nil {
		return false
	}
	w.remove(e)
	return true
}

func (w *waitingList) has(e *list.Element) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return e.Value != nil
}

// admitWaiting gives free places to the connections that wait longest. It is called when there may be free ones.
func (l *Listener) admitWaiting() {
	w := &l.waiting
	if w.n.Load() == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for e := w.entries.Front(); e != nil && take(&l.places, l.settings.Load().MaxConnections); e = w.entries.Front() {
		stream := e.Value.(*relay.Conn)
		w.remove(e)
		stream.Wake()
	}
}

// takePlace counts the connection towards MaxConnections. If all places are taken, it waits for one.
func (c *conn) takePlace() error {
	l, s := c.listener, c.setup.settings
	if l.waiting.n.Load() == 0 && take(&l.places, s.MaxConnections) {
		c.places |= placed
		return nil
	}
	if s.MaxWaiting > 0 && !s.SendsHeader(c.peer().Addr()) && !c.isForwarder() {
		if err := c.identify(nil); err != nil { // it would only keep others from waiting
			return err
		}
	}
	if err := c.awaitPlace(c.setup.stream); err != nil {
		r := notPassed(err, reason.MaxConnections)
		r.limit = err == errTooMany
		return r
	}
	c.places |= placed
	c.renewSettings()
	return nil
}

// awaitPlace returns nil when the connection has a place.
func (c *conn) awaitPlace(stream *relay.Conn) error {
	l, s := c.listener, c.setup.settings
	e := l.waiting.enter(stream, s.MaxWaiting)
	if e == nil {
		return errTooMany
	}
	l.admitWaiting() // a place may have become free just before
	until := time.Now().Add(s.MaxWait)
	defer time.AfterFunc(s.MaxWait, stream.Wake).Stop()
	for l.waiting.has(e) {
		err := stream.Park()
		switch {
		case err != nil:
		case !c.mayHalfClose() && stream.PeerClosed():
			err = errLeftQueue
		case !time.Now().Before(until):
			err = errTooMany
		}
		if err != nil && l.waiting.leave(e) {
			return err
		}
	}
	return nil
}
