package challenge

// State has the results of the challenges (logins with a wrong password), by upstream and address. An endpoint that accepts a challenge is
// withheld from new clients once another endpoint, a witness, has proved that the cluster checks passwords. An upgrade hands State over,
// so that withheld endpoints stay withheld, and the others get no further failed login.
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

// findings returns what is known about the endpoints, by address. An endpoint that awaits a result is left out, so that it is challenged
// again as a new one, unless it is withheld or a witness.
func (pc *passwordCheck) findings() map[string]Findings {
	all := make(map[string]Findings)
	for addr, e := range pc.endpoints {
		awaitsResult := e.due || e.inFlight || e.unanswered
		if e.Withheld || e.Witness || !awaitsResult {
			all[addr] = e.Findings
		}
	}
	return all
}

// resumeCheck returns a check with the findings of an earlier one. A witness's proof takes several logins, and unfinished proofs are not
// saved. So if any endpoint accepts the wrong password, all are challenged again.
func resumeCheck(findings map[string]Findings) passwordCheck {
	pc := passwordCheck{endpoints: make(map[string]*endpoint)}
	for addr, f := range findings {
		pc.endpoints[addr] = &endpoint{Findings: f}
	}
	pc.needsExtraRound = pc.any(accepts)
	return pc
}
