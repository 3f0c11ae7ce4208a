package balancer

import "github.com/mqedge/mqedge/internal/beat"

// failuresInARow is how many endpoints of a larger pool must fail, without a success of any other in between, until the rest are doubted too.
// It is the default number of tries of a client.
const failuresInARow = 3

// Failing reports whether no endpoint is known to work, so that discovery should look for others. That is so if each one is drained, out
// of use or failed when it was last tried, or if several have failed since any worked. Backups count only if there are no others.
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
	failedSince := 0
	for _, c := range candidates {
		if c.endpoint.failedAt.Load() > latestSuccess {
			failedSince++
		}
	}
	return !anyUsable || failedSince >= failuresInARow
}

// Failures receives a value when [Pool.Failing] may have become true. It is for one receiver.
func (p *Pool) Failures() <-chan struct{} { return p.failures }

func (p *Pool) signalFailure() { beat.Wake(p.failures) }
