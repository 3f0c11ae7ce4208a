package challenge

// State has the findings by upstream and address. An upgrade hands it over, so that a withheld endpoint stays withheld, and so that the
// other endpoints get no further failed login.
type State map[string]map[string]Findings

// findingsFor returns the findings with which an upstream begins. An unknown upstream may have been renamed, so it takes over the withheld
// endpoints and the witnesses of all upstreams. Its other endpoints are challenged as new ones.
func (s State) findingsFor(upstream string) map[string]Findings {
	if own, known := s[upstream]; known {
		return own
	}
	proven := make(map[string]Findings)
	for _, findings := range s {
		for addr, f := range findings {
			if f.Withheld || f.Witness {
				proven[addr] = f
			}
		}
	}
	return proven
}

// Save returns the state for the process that replaces this one.
func (c *Challenger) Save() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := make(State)
	for name, u := range c.upstreams {
		state[name] = u.findings()
	}
	return state
}

// Restore continues from the result of [Challenger.Save]. Call it before the first configuration.
func (c *Challenger) Restore(state State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.restored = state
}

// findings returns what is known about the endpoints, by address. It leaves out the endpoints that await a result, so the next inquiry
// challenges them as new ones.
func (q *inquiry) findings() map[string]Findings {
	all := make(map[string]Findings)
	for addr, e := range q.endpoints {
		awaitsResult := e.due || e.inFlight || e.unanswered
		if e.Withheld || e.Witness || !awaitsResult {
			all[addr] = e.Findings
		}
	}
	return all
}

// resume returns an inquiry with the findings of an earlier one. A proof that was under way begins again with a new round.
func resume(findings map[string]Findings) inquiry {
	q := inquiry{endpoints: make(map[string]*endpoint)}
	for addr, f := range findings {
		q.endpoints[addr] = &endpoint{Findings: f}
	}
	q.roundOwed = q.any(accepts)
	return q
}
