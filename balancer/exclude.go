package balancer

import (
	"maps"
	"slices"
)

// Exclusion keeps new connections from endpoints that work. They keep the connections that they have. The zero value excludes nothing.
type Exclusion struct {
	// Reason returns the text that Status shows, or "" if the endpoint is not excluded. It also applies to endpoints that appear later, before
	// they get their first connection. It is called with a lock of the pool held.
	Reason func(Endpoint) string
	Holds  Firmness
}

// Firmness says when an excluded endpoint is used as a last resort. An endpoint that is full, or has refused one client, never causes that.
type Firmness uint8

const (
	WhileOthersServe Firmness = iota // It is used once all other endpoints are down, drained or terminating.
	WhileOthersAreUp                 // It is used once all other endpoints are down.
	Always                           // It is never used.
)

// excluded is the firmest exclusion of an endpoint.
type excluded struct {
	reason string
	holds  Firmness
}

// Exclude replaces the exclusion of one owner. An endpoint is excluded as long as any owner says so.
func (p *Pool) Exclude(owner string, e Exclusion) {
	p.mu.Lock()
	if e.Reason == nil {
		delete(p.exclusions, owner)
	} else {
		p.exclusions[owner] = e
	}
	before := p.excluded
	after := p.exclude(p.current.Load().members)
	var changes []Change
	if !maps.Equal(before, after) {
		p.excluded = after
		changes = republish(p, before, after)
	}
	p.mu.Unlock()
	p.notify(changes)
}

// exclude returns the firmest exclusion of each member that has one. Among equally firm ones, the owner whose name sorts first gives the
// reason. p.mu is held.
func (p *Pool) exclude(members []member) map[string]excluded {
	all := make(map[string]excluded)
	for _, owner := range slices.Sorted(maps.Keys(p.exclusions)) {
		e := p.exclusions[owner]
		for _, m := range members {
			if other, found := all[m.Addr]; found && other.holds >= e.Holds {
				continue
			}
			if reason := e.Reason(m.Endpoint); reason != "" {
				all[m.Addr] = excluded{reason, e.Holds}
			}
		}
	}
	return all
}

// inUse returns the snapshot whose exclusions hold now. While there is no alternative to the excluded endpoints, the weakest exclusions are
// dropped.
func (s *snapshot) inUse() *snapshot {
	for s.lastResort != nil && !s.hasAlternative() {
		s = s.lastResort
	}
	return s
}

// hasAlternative reports whether an endpoint that is not excluded lets the weakest exclusions hold. That endpoint has to be up, and for
// [WhileOthersServe] it must not be drained or terminating either.
func (s *snapshot) hasAlternative() bool {
	for i := range s.members {
		m := &s.members[i]
		if m.excluded != "" || !m.state.up() {
			continue
		}
		if s.weakest == WhileOthersAreUp || m.serves() {
			return true
		}
	}
	return false
}

// keepsOut reports whether an exclusion keeps new connections from a member now.
func (s *snapshot) keepsOut(m member) bool {
	return m.excluded != "" && s.inUse().member(m.state.id).excluded != ""
}
