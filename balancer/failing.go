package balancer

import "github.com/mqedge/mqedge/internal/beat"

// failuresInARow is how many different endpoints must fail in a row for the whole pool to count as failing. By default, mqedge tries this
// many endpoints for one client.
const failuresInARow = 3

// Failing reports whether the pool seems to have no working endpoint. DNS discovery then looks for new ones. The pool is failing if
//   - every endpoint is drained, is unhealthy, or failed its latest attempt, or
//   - failuresInARow endpoints have failed since the latest success, even if others are untried.
//
// Backup endpoints count only if there are no primary endpoints.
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

func (p *Pool) wakeFailureWatcher() { beat.Wake(p.failures) }
