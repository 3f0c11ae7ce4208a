package balancer

import (
	"math"
	"time"
)

// Takes reports whether the pool can take a new client without using a last resort. That needs an endpoint that is healthy, and not
// drained, terminating, full, withheld by [Pool.Exclude] or doubted by discovery ([Endpoint].Impaired).
func (p *Pool) Takes() bool { return p.current.Load().takesClients() }

func (s *snapshot) takesClients() bool {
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
//   - Its latest probe began before the first of the working endpoints came up. All endpoints may have recovered together, and this one
//     may not have been probed since.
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

func (m *member) takesClients() bool { return m.hasShare() && !m.state.full(m.state.active.Load()) }

// hasShare reports whether the endpoint is meant to get its share of new clients, even if it is full at the moment.
func (m *member) hasShare() bool { return m.inService() && m.exclusionReason == "" && m.Impaired == "" }

func (m *member) inService() bool { return !m.draining && !m.Terminating && !m.state.unhealthy() }

// outOnPurpose reports whether the endpoint is drained by a command, its pod is terminating, or it has told its active check that it wants
// no new connections. status is the result of that check.
func (m *member) outOnPurpose(status checkStatus) bool {
	return m.draining || m.Terminating || status == leaving
}

// earliestUpAt returns when the first of the endpoints that take clients came up, on the clock of [Pool.now], or 0 if none takes clients.
func (s *snapshot) earliestUpAt() time.Duration {
	const never = time.Duration(math.MaxInt64)
	since := never
	for _, m := range s.members {
		m.state.mu.Lock()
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
