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
)

// LoginOverdue is called every few seconds while the endpoint owes a response to CONNECT. Each call costs turns as a refusal does, because an
// endpoint whose clients give up gains no connections either. key is that of the pick.
func (l *Lease) LoginOverdue(key Key) {
	if l.endpoint == nil {
		return
	}
	l.endpoint.loginOverdueAt.Store(timestamp(l.endpoint.pool.now()))
	l.endpoint.loseTurns(key)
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
