package balancer

import (
	"slices"
	"time"
)

const (
	// overdueTime is how long an overdue login shows that its endpoint is slow.
	overdueTime = 30 * time.Second
	// timelyResponse is the limit for a response that shows the opposite: a client would gain by starting again at that endpoint.
	timelyResponse = 15 * time.Second
	// hangShownFor is how long hanging logins are shown without a new one. An endpoint that is avoided gets a client only now and then.
	hangShownFor = 5 * time.Minute
)

// overdueLogins are those since an endpoint's last timely response or outage. They are only for views. They are kept apart from its
// answers, because an endpoint that is avoided gets too few clients to move the median.
type overdueLogins struct {
	clients []Key         // Up to minSamples different ones, because a single client may hang for its own reasons.
	waited  time.Duration // How long the one that was reported last had waited.
}

// LoginOverdue is called every few seconds while the endpoint owes a response to CONNECT. Each call costs turns as a refusal does, because an
// endpoint whose clients give up gains no connections either. key is that of the pick, and client identifies the client.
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

// isOnlySlow reports whether the endpoint has overdue logins, but has not kept failing while others accepted clients. In a storm that is true
// of all endpoints, and the policy spreads the clients more evenly than chance.
func (e *endpointState) isOnlySlow(now time.Duration) bool {
	return isRecent(&e.loginOverdueAt, now, overdueTime) && e.refusals.doublings.Load() <= maxDoublings
}

// HasPromptAlternative reports whether the search could go from the latest lease to an endpoint whose logins are not overdue. An idle endpoint
// is assumed to be prompt. Backups count only if no primary endpoint is left, since the search would not reach them otherwise.
func (s *Search) HasPromptAlternative(l *Lease) bool {
	if l.endpoint == nil {
		return false
	}
	p := l.endpoint.pool
	q := query{
		PickInfo: PickInfo{Avoid: s.picked, Unfit: s.Unfit},
		pool:     p, snapshot: p.current.Load().inUse(), ignoreSlowStart: true, ignoreBackoff: true,
	}
	isLeft := func(c candidate) bool {
		return c.endpoint != l.endpoint && q.available(c.endpoint, c.endpoint.active.Load())
	}
	isPrompt := func(c candidate) bool {
		return isLeft(c) && !isRecent(&c.endpoint.loginOverdueAt, q.now(), overdueTime)
	}
	for _, t := range q.snapshot.tiers {
		if slices.ContainsFunc(t.candidates, isLeft) {
			return slices.ContainsFunc(t.candidates, isPrompt)
		}
	}
	return false
}
