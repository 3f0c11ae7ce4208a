package proxy

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// slowAfter is how long a client may take for its handshake, and again for its CONNECT, while too many are slow.
	slowAfter = 5 * time.Second
	// slowInterval is the interval of checks while too many are slow.
	slowInterval = 100 * time.Millisecond
)

// awaited lists the connections that wait for their clients to continue a handshake or to send CONNECT, the oldest first.
// Slow devices need many seconds for that. But a flood of clients that send nothing must not use up the memory and the
// open files, so slow ones are closed early while there are more than [Settings].SlowClients.
type awaited struct {
	mu      sync.Mutex
	oldest  *conn
	latest  *conn
	n       int
	running bool // closeSlow runs
}

// awaitedLinks are the links of a connection in the list.
type awaitedLinks struct {
	older, newer *conn
	since        time.Time
	listed       bool
}

// awaitClient is called before c waits for its client.
func (c *conn) awaitClient() {
	l := c.listener
	a, links := &l.awaited, &c.setup.awaited
	a.mu.Lock()
	defer a.mu.Unlock()
	*links = awaitedLinks{older: a.latest, since: time.Now(), listed: true}
	if a.latest == nil {
		a.oldest = c
	} else {
		a.latest.setup.awaited.newer = c
	}
	a.latest = c
	a.n++
	if !a.running && l.isCrowded() {
		a.running = true
		l.serving.Go(l.closeSlow) // c still counts in serving
	}
}

// clientCame is called when c no longer waits for its client. It may be called twice.
func (c *conn) clientCame() {
	a := &c.listener.awaited
	a.mu.Lock()
	defer a.mu.Unlock()
	a.remove(c)
}

// remove takes c off the list. a.mu is held.
func (a *awaited) remove(c *conn) {
	links := c.setup.awaited
	if !links.listed {
		return
	}
	if links.older == nil {
		a.oldest = links.newer
	} else {
		links.older.setup.awaited.newer = links.newer
	}
	if links.newer == nil {
		a.latest = links.older
	} else {
		links.newer.setup.awaited.older = links.older
	}
	c.setup.awaited = awaitedLinks{}
	a.n--
}

// isCrowded reports whether too many clients are awaited. l.awaited.mu is held.
func (l *Listener) isCrowded() bool {
	limit := l.settings.Load().SlowClients
	return limit > 0 && l.awaited.n > limit
}

// closeSlow closes connections with slow clients until there are few enough.
func (l *Listener) closeSlow() {
	t := time.NewTicker(slowInterval)
	defer t.Stop()
	for now := range t.C {
		crowded, slow := l.takeSlow(now)
		for _, c := range slow {
			c.closeUnserved(reason.MaxHalfOpen)
		}
		if !crowded {
			return
		}
	}
}

// takeSlow takes those off the list that are to be closed.
func (l *Listener) takeSlow(now time.Time) (crowded bool, slow []*conn) {
	a := &l.awaited
	a.mu.Lock()
	defer a.mu.Unlock()
	for l.isCrowded() && now.Sub(a.oldest.setup.awaited.since) >= slowAfter {
		slow = append(slow, a.oldest)
		a.remove(a.oldest)
	}
	a.running = l.isCrowded()
	return a.running, slow
}
