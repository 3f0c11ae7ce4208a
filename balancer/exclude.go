package balancer

import "maps"

// Exclusions are endpoints that work, but must get no new connections. They keep the connections that they have.
type Exclusions struct {
	// Reasons has the text that Status shows, by address.
	Reasons map[string]string
	// Strict keeps them out of use even if all other endpoints are down. Without it, they are then used as a last resort. An endpoint
	// that is only drained or full, or that has refused one client, is not down.
	Strict bool
}

// Exclude replaces the exclusions. The pool keeps e.Reasons, so the caller must not change it afterwards.
func (p *Pool) Exclude(e Exclusions) {
	p.mu.Lock()
	var changes []Change
	if before := p.exclusions; before.Strict != e.Strict || !maps.Equal(before.Reasons, e.Reasons) {
		p.exclusions = e
		changes = p.republish(before.Reasons, e.Reasons)
	}
	p.mu.Unlock()
	p.notify(changes)
}

// usesExcluded reports whether the excluded endpoints are in use as a last resort.
func (s *snapshot) usesExcluded() bool {
	if s.lastResort == nil {
		return false
	}
	for i := range s.members {
		if m := &s.members[i]; m.excluded == "" && m.node.up() {
			return false
		}
	}
	return true
}

// keepsOut reports whether an exclusion keeps new connections from a member now.
func (s *snapshot) keepsOut(m member) bool { return m.excluded != "" && !s.usesExcluded() }
