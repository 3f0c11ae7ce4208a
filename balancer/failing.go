package balancer

import "github.com/mqedge/mqedge/internal/beat"

// failuresInARow is how many different endpoints must fail, with no success in between, for the whole pool to count as failing even if some
// endpoints are untried. It equals the default number of tries of a client.
const failuresInARow = 3

// Failing reports whether no endpoint is known to work, so that discovery should look for others. That is so if each endpoint is drained,
// is out of use or failed its latest attempt, or if three endpoints have failed since any worked. Backups count only if there are no
// primary endpoints.
func (p *Pool) Failing() bool {
	s := p.current.Load()
	if len(s.tiers) == 0 {
		return true
	}
	candidates := s.tiers[0].candidates
	var latestSuccess int64
	anyUsable := false
	for _, c := range candidates {
		workedAt := c.endpoint.workedAt.Load()
		latestSuccess = max(latestSuccess, workedAt)
		failedWhenLastTried := c.endpoint.failedAt.Load() > workedAt
		if !c.endpoint.unhealthy() && !failedWhenLastTried {
			anyUsable = true
		}
	}
	failedSinceSuccess := 0
	for _, c := range candidates {
		if c.endpoint.failedAt.Load() > latestSuccess {
			failedSinceSuccess++
		}
	}
	return !anyUsable || failedSinceSuccess >= failuresInARow
}

// Failures receives a value when [Pool.Failing] may have become true. Only one goroutine may receive from it.
func (p *Pool) Failures() <-chan struct{} { return p.failures }

func (p *Pool) signalFailure() { beat.Wake(p.failures) }
