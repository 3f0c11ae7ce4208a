package balancer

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
	var worked int64
	usable := false
	for _, c := range candidates {
		at := c.endpoint.workedAt.Load()
		worked = max(worked, at)
		usable = usable || !c.endpoint.unhealthy() && c.endpoint.failedAt.Load() <= at
	}
	failed := 0
	for _, c := range candidates {
		if c.endpoint.failedAt.Load() > worked {
			failed++
		}
	}
	return !usable || failed >= failuresInARow
}

// Failures receives a value when [Pool.Failing] may have become true. It is for one receiver.
func (p *Pool) Failures() <-chan struct{} { return p.failures }

func (p *Pool) signalFailure() {
	select {
	case p.failures <- struct{}{}:
	default:
	}
}
