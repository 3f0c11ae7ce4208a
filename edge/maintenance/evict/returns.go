package evict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// emptySessionTTL is how long an [EmptySession] is remembered. It is EMQX's default session expiry for MQTT 3.1.1.
const emptySessionTTL = 2 * time.Hour

// EmptySession is a new session that a failed live move has created on an endpoint that lacked the client's real one. That endpoint will
// misleadingly report Session Present to the client.
type EmptySession struct {
	Endpoint string    `json:"endpoint"`
	At       time.Time `json:"at"`
}

// Arrived records a login that an upstream of this edge has accepted or refused. An evicted client is back once it has reconnected, unless
// it has returned to the watched endpoint (the one being emptied) that holds its session.
//
// Clients that were not evicted are ignored. Their logins do not show that evicted clients are accepted: a monitoring tool may have an
// account that works while the devices' user database is down.
func (t *Tracker) Arrived(arrival served.Arrival) {
	if !t.checksArrivals.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	accepted := arrival.Endpoint != ""
	client, known := t.clients[arrival.Key]
	if !known {
		return
	}
	isNewConnection := client.isNewConnection(arrival)
	atOldEndpoint := client.watchedEndpoint != nil && client.watchedEndpoint.Address == arrival.Endpoint
	isBack := accepted && isNewConnection && !atOldEndpoint

	// A client in a live move may turn out not to have left: it has reconnected to its old endpoint, or an upgrade has handed over its
	// connection, which also causes an arrival. There is then no return to wait for.
	hasNotLeft := accepted && (atOldEndpoint || !isNewConnection)
	if client.inLiveMove && hasNotLeft {
		t.remove(arrival.Key, client)
		return
	}
	if !isNewConnection {
		return
	}
	if !accepted {
		t.recordRefused(client, arrival)
		return
	}
	if !client.waitEnded { // Logins after its return say nothing about the eviction.
		t.recordAccepted(client, arrival.Upstream, outcome{client: arrival.Key, began: arrival.At})
	}
	if isBack {
		t.recordReturn(client, arrival, arrival.At)
	}
}

// ArrivedElsewhere records a login through another edge or process, which happened between arrival.At and now.
func (t *Tracker) ArrivedElsewhere(arrival served.Arrival, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// A login that is older than the evicted connection is no return: that connection took the session over afterwards.
	if client, known := t.clients[arrival.Key]; known && client.isNewConnection(arrival) {
		if client.isAwaited() { // This implies a watchedEndpoint.
			upstream := cmp.Or(arrival.Upstream, client.watchedEndpoint.Upstream) // Other edges leave arrival.Upstream empty.
			t.recordAccepted(client, upstream, outcome{client: arrival.Key, began: now})
		}
		t.recordReturn(client, arrival, now)
	}
}

// recordReturn counts a reconnected client as back or, if its session is missing, as lost. If its old node had already
// stopped, the client came too late to fetch the session, and counts as late. t.mu is held.
func (t *Tracker) recordReturn(client evictedClient, arrival served.Arrival, arrivedBy time.Time) {
	session := t.sessionFound(client, arrival)
	lost := session == served.Missing
	// A client that is already back can still become lost, if an earlier login that found no session is reported late.
	returnedAt := client.lastSeen // This holds only if waitEnded is set.
	isEarlierLoss := lost && arrival.At.UnixNano() <= returnedAt
	if client.waitEnded && !isEarlierLoss {
		return
	}
	delete(t.emptySessions, arrival.Key)
	client.sessionMonitor.removePending()
	endpoint := cmp.Or(arrival.Name, arrival.Endpoint)
	if lost && client.hasNodeStoppedBy(arrival.At) {
		t.remove(arrival.Key, client)
		client.watchedEndpoint.Late = withOneMore(client.watchedEndpoint.Late, endpoint)
		return
	}
	t.recordSession(client.sessionMonitor, arrival.Endpoint, session, arrivedBy)
	if !lost {
		t.endWait(arrival.Key, client, arrivedBy)
		return
	}
	t.remove(arrival.Key, client) // This decrements Away, unless endWait already has.
	if client.watchedEndpoint != nil {
		client.watchedEndpoint.Lost = withOneMore(client.watchedEndpoint.Lost, endpoint)
	}
}

// sessionFound returns the arrival's Session Present, corrected for an expired session and for an [EmptySession]. t.mu is held.
func (t *Tracker) sessionFound(client evictedClient, arrival served.Arrival) served.Session {
	if client.hasExpired(arrival.At) {
		return served.Untold // Unknown.
	}
	if empty, exists := t.emptySessions[arrival.Key]; exists && empty.Endpoint == arrival.Endpoint {
		return served.Missing
	}
	return arrival.Session
}

// endWait stops waiting for a client that has returned or whose session has expired. A client of a watched endpoint stays tracked, so that
// a late report can still add it to that endpoint's Lost. t.mu is held.
func (t *Tracker) endWait(key uint64, client evictedClient, at time.Time) {
	if client.watchedEndpoint == nil {
		t.remove(key, client)
		return
	}
	client.waitEnded = true
	client.inLiveMove = false
	client.lastSeen = at.UnixNano()
	t.clients[key] = client
	client.watchedEndpoint.Away--
	if at.After(client.watchedEndpoint.Returned) {
		client.watchedEndpoint.Returned = at
	}
}

// addEmptySession requires t.mu.
func (t *Tracker) addEmptySession(key uint64, endpoint string, now time.Time) {
	if t.emptySessions == nil {
		t.emptySessions = make(map[uint64]EmptySession)
	}
	if len(t.emptySessions) < maxEmptySessions {
		t.emptySessions[key] = EmptySession{Endpoint: endpoint, At: now}
	}
}

// recordSession tells a monitor, which may be nil, whether an endpoint has found a moved client's session. t.mu is held.
func (t *Tracker) recordSession(monitor *sessionMonitor, endpoint string, found served.Session, now time.Time) {
	if monitor == nil {
		return
	}
	switch found {
	case served.Untold:
		const failed = false
		monitor.breaker.rescheduleTrial(failed, now)
	case served.Missing:
		monitor.breaker.record(outcome{endpoint: endpoint, began: now, reason: served.SessionMissing}, now)
	case served.Resumed:
		lackedSessionsUntilNow := slices.Contains(monitor.breaker.failingEndpoints(), endpoint)
		if lackedSessionsUntilNow { // Its node must have joined the cluster, and EMQX drops a node's sessions when it joins.
			maps.DeleteFunc(t.emptySessions, func(_ uint64, e EmptySession) bool { return e.Endpoint == endpoint })
		}
		monitor.Back++
		monitor.breaker.record(outcome{endpoint: endpoint, began: now}, now)
	}
}
