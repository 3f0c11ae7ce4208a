package balancer

import (
	"maps"
	"slices"
)

// Exclusion withholds new connections from endpoints that are up but should not be used, such as a node that is outside its EMQX cluster.
// They keep the connections that they have. The zero value excludes nothing.
type Exclusion struct {
	// Reason returns the text that Status shows, or "" if the endpoint is not excluded. It also applies to endpoints that appear later, before
	// they get their first connection. It is called with a lock of the pool held.
	Reason func(Endpoint) string
	Holds  Firmness // When the exclusion is ignored for lack of other endpoints.
}

// Firmness says when an excluded endpoint is used as a last resort. It is never used just because the other endpoints are full, or have
// refused one client.
type Firmness uint8

const (
	WhileOthersServe Firmness = iota // It is used once all other endpoints are down, drained or terminating.
	WhileOthersAreUp                 // It is used once all other endpoints are down.
	Always                           // It is never used.
)

// appliedExclusion is the firmest of the exclusions that apply to one endpoint.
type appliedExclusion struct {
	reason string
	holds  Firmness
}

// Exclude replaces the exclusion of one owner, which is any name that identifies the caller. An endpoint is excluded as long as any owner
// excludes it.
func (p *Pool) Exclude(owner string, e Exclusion) {
	p.mu.Lock()
	if e.Reason == nil {
		delete(p.exclusions, owner)
	} else {
		p.exclusions[owner] = e
	}
	before := p.excluded
	after := p.applyExclusions(p.current.Load().members)
	var changes []Change
	if !maps.Equal(before, after) {
		p.excluded = after
		changes = republish(p, before, after)
	}
	p.mu.Unlock()
	p.notify(changes)
}

// applyExclusions returns the firmest exclusion of each excluded member, by address. In a tie, the owner whose name sorts first wins. p.mu
// is held.
func (p *Pool) applyExclusions(members []member) map[string]appliedExclusion {
	all := make(map[string]appliedExclusion)
	for _, owner := range slices.Sorted(maps.Keys(p.exclusions)) {
		e := p.exclusions[owner]
		for _, m := range members {
			if other, found := all[m.Addr]; found && other.holds >= e.Holds {
				continue
			}
			if reason := e.Reason(m.Endpoint); reason != "" {
				all[m.Addr] = appliedExclusion{reason, e.Holds}
			}
		}
	}
	return all
}

// effective returns the snapshot to pick from, which is normally s. If only excluded endpoints are left, it tries s.lastResort, which is
// s without the least firm exclusions, and so on.
func (s *snapshot) effective() *snapshot {
	for s.lastResort != nil && !s.hasAlternative() {
		s = s.lastResort
	}
	return s
}

// hasAlternative reports whether there is an endpoint to use instead of those with the least firm exclusions. It must be up and not
// excluded. For [WhileOthersServe], it must not be drained or terminating either.
func (s *snapshot) hasAlternative() bool {
	for i := range s.members {
		m := &s.members[i]
		if m.exclusionReason != "" || !m.state.up() {
			continue
		}
		if s.weakest == WhileOthersAreUp || m.serves() {
			return true
		}
	}
	return false
}

// withholds reports whether a member is excluded, and is not being used as a last resort.
func (s *snapshot) withholds(m member) bool {
	return m.exclusionReason != "" && s.effective().member(m.state.id).exclusionReason != ""
}
