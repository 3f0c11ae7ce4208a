package balancer

import (
	"slices"
	"time"
)

// This file handles endpoints that accept connections, but are slow to answer CONNECT. A login is overdue once its client has waited
// several seconds for the CONNACK. The pool then sends the endpoint fewer clients, and its status reports that logins hang.

const (
	// countsAsSlowFor is how long an endpoint counts as slow after an overdue login.
	countsAsSlowFor = 30 * time.Second
	// An endpoint stops counting as slow when it responds within acceptableResponseTime, even if that login was already overdue. Such a
	// wait is still better than hanging elsewhere.
	acceptableResponseTime = 15 * time.Second
	// hangShownFor is how long the status keeps reporting after the latest overdue login. It is long, as a slow endpoint gets few clients.
	hangShownFor = 5 * time.Minute
)

// overdueLogins records, for the status, the overdue logins since an endpoint's last acceptable response or outage. The median response
// time would not show them, because a slow endpoint gets too few clients to move it.
type overdueLogins struct {
	clients []Key         // Up to minSamples different clients, because a single client may hang for its own reasons.
	waited  time.Duration // From the latest call of LoginOverdue.
}

// LoginOverdue is called every few seconds while the client waits for a response to CONNECT. Each call penalises the endpoint like a
// refused login, so that some later picks skip it; see [refusals]. Without that, an endpoint whose clients give up would have the fewest
// connections, and attract even more clients. hashKey is the pick's [PickInfo].Key: the penalty spares most other keys.
// client tells clients apart for the status.
func (l *Lease) LoginOverdue(hashKey, client Key, waited time.Duration) {
	if l.endpoint == nil {
		return
	}
	l.endpoint.loginOverdueAt.Store(timestamp(l.endpoint.pool.now()))
	l.endpoint.addPenalty(hashKey)
	if !l.otherPort { // The status omits hangs at a separate WebSocket port.
		l.endpoint.mu.Lock()
		l.endpoint.overdueForStatus.add(client, waited)
		l.endpoint.mu.Unlock()
	}
}

func (o *overdueLogins) add(client Key, waited time.Duration) {
	o.waited = waited
	if len(o.clients) < minSamples && !slices.Contains(o.clients, client) {
		o.clients = append(o.clients, client)
	}
}

// hangTime returns how long logins wait at an endpoint that has stopped responding to them, or 0. e.mu is held.
func (e *endpointState) hangTime(now time.Duration) time.Duration {
	if len(e.overdueForStatus.clients) < minSamples || !isRecent(&e.loginOverdueAt, now, hangShownFor) {
		return 0
	}
	return e.overdueForStatus.waited
}

// isMerelySlow reports whether the endpoint has overdue logins, but does not seem worse than the others, as in a reconnect storm.
func (e *endpointState) isMerelySlow(now time.Duration) bool {
	return isRecent(&e.loginOverdueAt, now, countsAsSlowFor) && !e.refusals.hasLongStreak()
}

// HasPromptAlternative reports whether the client could still try an endpoint that has no recent overdue logins. l is the client's
// latest lease. Backups count only if no primary endpoint is left, since the search would not reach them otherwise.
func (s *Search) HasPromptAlternative(l *Lease) bool {
	if l.endpoint == nil {
		return false
	}
	p := l.endpoint.pool
	q := query{
		Avoid: s.picked, Unfit: s.Unfit,
		pool: p, snapshot: p.current.Load().effective(), ignoreSlowStart: true, ignoreBackoff: true,
	}
	isUntried := func(c candidate) bool {
		return c.endpoint != l.endpoint && q.available(c.endpoint, c.endpoint.active.Load())
	}
	isResponsive := func(c candidate) bool {
		return isUntried(c) && !isRecent(&c.endpoint.loginOverdueAt, q.now(), countsAsSlowFor)
	}
	for _, t := range q.snapshot.tiers {
		if slices.ContainsFunc(t.candidates, isUntried) {
			return slices.ContainsFunc(t.candidates, isResponsive)
		}
	}
	return false
}
