package challenge

import "time"

// Only 021041bf needs this file. Later versions keep all their state in the records.

// FormerState is what 021041bf hands over in an upgrade: the findings of its challenges, by upstream and address.
type FormerState map[string]map[string]struct {
	Withheld bool `json:"withheld"` // The endpoint accepts a wrong password that another endpoint refuses.
}

// Save returns an empty state, after which 021041bf challenges all endpoints again.
func (c *Challenger) Save() FormerState { return FormerState{} }

// Restore keeps the endpoints withheld that 021041bf has withheld. Call it before the first configuration.
func (c *Challenger) Restore(state FormerState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for upstream, endpoints := range state {
		for addr, findings := range endpoints {
			if findings.Withheld {
				c.warnIfNotStored(c.o.Records.keepGuarded(upstream, now), now)
				c.warnIfNotStored(c.o.Records.writeMemory(addr, memory{Failure: accepts}, endpointLifetime, now), now)
			}
		}
	}
}
