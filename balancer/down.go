package balancer

import (
	"math"
	"time"
)

// Takes reports whether the pool has an endpoint that is fit for a new client: healthy, and not drained, terminating, full, withheld by
// [Pool.Exclude] or doubted by discovery ([Endpoint].Impaired).
func (p *Pool) Takes() bool { return p.current.Load().anyMemberTakesClients() }

func (s *snapshot) anyMemberTakesClients() bool {
	for _, m := range s.members {
		if m.takesClients() {
			return true
		}
	}
	return false
}

// Down returns the addresses of the endpoints that fail their active health check, in the order given to [Pool.Update]. The caller closes
// their clients, as the setting on_down asks. So Down omits an endpoint that may have recovered, which is the case if either holds:
//
//   - Its latest probe succeeded.
//   - Its latest probe is stale: all endpoints that now take clients came up after it began. After a total outage, this endpoint may
//     have recovered with them.
//
// If no endpoint works, Down lists the failing ones although their clients have nowhere to go. [Pool.Takes] detects that case.
func (p *Pool) Down() []string {
	s := p.current.Load()
	var down []string
	var firstUpAt time.Duration
	firstUpAtIsKnown := false // earliestUpAt locks every endpoint, so it is called only when needed.
	for _, m := range s.members {
		if m.state.checkResult() != failing {
			continue
		}
		if !firstUpAtIsKnown {
			firstUpAt = s.earliestUpAt()
			firstUpAtIsKnown = true
		}
		if m.state.failedProbeSince(firstUpAt) {
			down = append(down, m.Addr)
		}
	}
	return down
}

func (m *member) takesClients() bool { return m.eligible() && !m.state.full(m.state.active.Load()) }

// eligible is like takesClients, but ignores whether the endpoint is full.
func (m *member) eligible() bool {
	return m.inService() && m.exclusion.reason == "" && m.Impaired == ""
}

func (m *member) inService() bool {
	return !m.manuallyDrained && !m.Terminating && !m.state.unhealthy()
}

// drainedOrLeaving reports whether an operator has drained the endpoint, its pod is terminating, or it has answered its active check with
// [Draining]. status is the result of that check.
func (m *member) drainedOrLeaving(status checkStatus) bool {
	return m.manuallyDrained || m.Terminating || status == leaving
}

// earliestUpAt returns when the first of the endpoints that take clients came up, on the clock of [Pool.now], or 0 if none takes clients.
func (s *snapshot) earliestUpAt() time.Duration {
	const never = time.Duration(math.MaxInt64)
	since := never
	for _, m := range s.members {
		m.state.mu.Lock() // The health and upAt change together.
		if m.takesClients() {
			since = min(since, time.Duration(m.state.upAt.Load()))
		}
		m.state.mu.Unlock()
	}
	if since == never {
		return 0
	}
	return since
}

// failedProbeSince reports whether the endpoint fails its check, and its latest probe failed and began no earlier than since.
func (e *endpointState) failedProbeSince(since time.Duration) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	latestProbeFailed := e.check.status == failing && e.check.passedInARow == 0
	return latestProbeFailed && e.check.began >= since
}
