package evict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// emptyMemory is how long EMQX keeps the session of an MQTT 3.1.1 client by default.
const emptyMemory = 2 * time.Hour

// EmptySession is what a live move has left on an endpoint that lacked the client's session. That endpoint will
// tell the client that its session is present.
type EmptySession struct {
	Endpoint string    `json:"endpoint"`
	At       time.Time `json:"at"`
}

// Arrived takes note of a client that an upstream of this edge has accepted or refused. An evicted client is back once a new connection of it
// has an endpoint other than the watched one that it has left. The logins of other clients are no evidence for a move: a monitor may have an
// account that works while the devices' user database is down.
func (t *Tracker) Arrived(arrival served.Arrival) {
	if !t.following.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	accepted := arrival.Endpoint != ""
	a, known := t.away[arrival.Key]
	if !known {
		return
	}
	isNewConnection := a.precedes(arrival)
	atOldEndpoint := a.from != nil && a.from.Address == arrival.Endpoint
	isBack := accepted && isNewConnection && !atOldEndpoint

	// The previous process may have passed on a connection that was in a live move. Wherever it is now, the pool of that endpoint counts it.
	if a.live && accepted && !isBack {
		t.remove(arrival.Key, a)
		return
	}
	if !isNewConnection {
		return
	}
	if !accepted {
		t.noteRefused(a, arrival)
		return
	}
	if !a.back { // Its later logins are no longer part of the move.
		t.noteAccepted(a, arrival.Upstream, outcome{client: arrival.Key, began: arrival.At})
	}
	if isBack {
		t.returned(a, arrival, arrival.At)
	}
}

// ArrivedElsewhere takes note of a client that another edge or process has connected, at the time of the arrival or later.
func (t *Tracker) ArrivedElsewhere(arrival served.Arrival, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// An arrival before the closed connection says nothing, because that connection has taken the session over since.
	if a, known := t.away[arrival.Key]; known && a.precedes(arrival) {
		if a.isAwaited() { // Other edges do not name the upstream.
			t.noteAccepted(a, cmp.Or(arrival.Upstream, a.from.Upstream), outcome{client: arrival.Key, began: now})
		}
		t.returned(a, arrival, now)
	}
}

// returned decides whether a client is back, late or has lost its session. It has arrived no later than latest. t.mu is held.
func (t *Tracker) returned(a absence, arrival served.Arrival, latest time.Time) {
	session := t.sessionFound(a, arrival)
	lost := session == served.Missing
	// For a client that is already back, the only news is that it had lost its session before that.
	isEarlierLoss := lost && arrival.At.UnixNano() <= a.seen
	if a.back && !isEarlierLoss {
		return
	}
	delete(t.empty, arrival.Key)
	a.sample.arrived()
	endpoint := cmp.Or(arrival.Name, arrival.Endpoint)
	if lost && a.hasNodeStoppedBy(arrival.At) {
		t.remove(arrival.Key, a)
		a.from.Late = withOneMore(a.from.Late, endpoint)
		return
	}
	t.observe(a.sample, arrival.Endpoint, session, latest)
	if !lost {
		t.markBack(arrival.Key, a, latest)
		return
	}
	t.remove(arrival.Key, a)
	if a.from != nil {
		a.from.Lost = withOneMore(a.from.Lost, endpoint)
	}
}

// sessionFound returns what an arrival shows about a client's session. That is what the endpoint has told the client, with two exceptions: a
// session that has expired shows nothing, and an empty one that a live move has left there is missing. t.mu is held.
func (t *Tracker) sessionFound(a absence, arrival served.Arrival) served.Session {
	if a.hasExpired(arrival.At) {
		return served.Untold
	}
	if empty, exists := t.empty[arrival.Key]; exists && empty.Endpoint == arrival.Endpoint {
		return served.Missing
	}
	return arrival.Session
}

// markBack ends the wait for a client. Only a client of a watched endpoint is remembered afterwards. t.mu is held.
func (t *Tracker) markBack(key uint64, a absence, at time.Time) {
	if a.from == nil {
		t.remove(key, a)
		return
	}
	a.back = true
	a.live = false
	a.seen = at.UnixNano()
	t.away[key] = a
	a.from.Away--
	if at.After(a.from.Returned) {
		a.from.Returned = at
	}
}

// leftEmpty notes that a live move has left an empty session. t.mu is held.
func (t *Tracker) leftEmpty(key uint64, endpoint string, now time.Time) {
	if t.empty == nil {
		t.empty = make(map[uint64]EmptySession)
	}
	if len(t.empty) < maxOthers {
		t.empty[key] = EmptySession{endpoint, now}
	}
}

// observe takes note of what an endpoint has told a moved client. The sample may be nil. t.mu is held.
func (t *Tracker) observe(s *sample, endpoint string, found served.Session, now time.Time) {
	if s == nil {
		return
	}
	switch found {
	case served.Untold:
		s.breaker.recordInconclusive(false, now)
	case served.Missing:
		s.breaker.record(outcome{endpoint: endpoint, began: now, reason: served.SessionMissing}, now)
	case served.Resumed:
		hasJoinedCluster := slices.Contains(s.breaker.failingEndpoints(), endpoint)
		if hasJoinedCluster { // EMQX drops the sessions of a node when it joins its cluster.
			maps.DeleteFunc(t.empty, func(_ uint64, e EmptySession) bool { return e.Endpoint == endpoint })
		}
		s.Back++
		s.breaker.record(outcome{endpoint: endpoint, began: now}, now)
	}
}
