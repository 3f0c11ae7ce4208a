package balancer

import (
	"slices"
	"time"
)

// A login is overdue while the endpoint has kept a client waiting for its CONNACK for several seconds.
const (
	// overdueTime is how long an endpoint counts as slow after an overdue login.
	overdueTime = 30 * time.Second
	// An endpoint stops counting as slow when it responds to a login within timelyResponse. A client that waits at another endpoint would
	// then gain by starting again at this one.
	timelyResponse = 15 * time.Second
	// hangShownFor is how long the status reports hanging logins after the latest one. It is long, as a slow endpoint gets few clients.
	hangShownFor = 5 * time.Minute
)

// overdueLogins are the overdue logins since an endpoint's last timely response or outage. Only the status uses them. They are kept apart
// from responseTimes, because a slow endpoint gets too few clients to move the median.
type overdueLogins struct {
	clients []Key         // Up to minSamples different clients, because a single client may hang for its own reasons.
	waited  time.Duration // The wait in the latest report.
}

// LoginOverdue is called every few seconds while the client waits for a response to CONNECT. Each call penalises the endpoint like a
// refused login (see [refusals]). Otherwise an endpoint whose clients give up would stay empty, and so attract more clients. key is the
// [PickInfo].Key of the pick, and client identifies the client.
func (l *Lease) LoginOverdue(key, client Key, waited time.Duration) {
	if l.endpoint == nil {
		return
	}
	l.endpoint.loginOverdueAt.Store(timestamp(l.endpoint.pool.now()))
	l.endpoint.loseTurns(key)
	if !l.otherPort {
		l.endpoint.mu.Lock()
		l.endpoint.overdue.add(client, waited)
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
	if len(e.overdue.clients) < minSamples || !isRecent(&e.loginOverdueAt, now, hangShownFor) {
		return 0
	}
	return e.overdue.waited
}

// isOnlySlow reports whether the endpoint has overdue logins, but is not clearly worse than the others: it has not failed again and again
// while they accepted clients. In a reconnect storm all endpoints are only slow. [tier.pickInstead] then keeps the policy's choice, which
// spreads the clients more evenly than a random choice.
func (e *endpointState) isOnlySlow(now time.Duration) bool {
	return isRecent(&e.loginOverdueAt, now, overdueTime) && e.refusals.doublings.Load() <= maxDoublings
}

// HasPromptAlternative reports whether the search has an untried endpoint without recent overdue logins, such as an idle one. l is its
// latest lease. Backups count only if no primary endpoint is left, since the search would not reach them otherwise.
func (s *Search) HasPromptAlternative(l *Lease) bool {
	if l.endpoint == nil {
		return false
	}
	p := l.endpoint.pool
	q := query{
		PickInfo: PickInfo{Avoid: s.picked, Unfit: s.Unfit},
		pool:     p, snapshot: p.current.Load().effective(), ignoreSlowStart: true, ignoreBackoff: true,
	}
	isUntried := func(c candidate) bool {
		return c.endpoint != l.endpoint && q.available(c.endpoint, c.endpoint.active.Load())
	}
	isPrompt := func(c candidate) bool {
		return isUntried(c) && !isRecent(&c.endpoint.loginOverdueAt, q.now(), overdueTime)
	}
	for _, t := range q.snapshot.tiers {
		if slices.ContainsFunc(t.candidates, isUntried) {
			return slices.ContainsFunc(t.candidates, isPrompt)
		}
	}
	return false
}
