package challenge

// State has the findings by upstream and address. An upgrade hands it over, so that a withheld endpoint stays withheld, and so that the
// other endpoints get no further failed login.
type State map[string]map[string]Findings

// Save returns the state for the process that replaces this one. It leaves out the endpoints about which nothing is known yet, so the
// next process challenges them as new ones.
func (c *Challenger) Save() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := make(State)
	for name, u := range c.upstreams {
		state[name] = make(map[string]Findings)
		for addr, e := range u.endpoints {
			awaitsResult := e.due || e.inFlight || e.unanswered
			if e.Withheld || e.Witness || !awaitsResult {
				state[name][addr] = e.Findings
			}
		}
	}
	return state
}

// Restore continues from the result of [Challenger.Save]. Call it before the first configuration.
func (c *Challenger) Restore(state State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.restored = state
}

// resume returns an inquiry with the findings of the previous process. A proof that was under way begins again with a new round.
func resume(findings map[string]Findings) inquiry {
	q := inquiry{endpoints: make(map[string]*endpoint)}
	for addr, f := range findings {
		q.endpoints[addr] = &endpoint{Findings: f}
	}
	q.roundOwed = q.any(accepts)
	return q
}
