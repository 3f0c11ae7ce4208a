package balancer

import "slices"

// The endpoints of [Pool.WantLogin] get at least one of every wantedEvery new clients. They may be refusing everybody, so that share is
// small: round robin would give each of three nodes a third.
const wantedEvery = 8

// WantLogin sends the next new client, and then every eighth, to one of the primary endpoints with these addresses, whatever their load and
// their refused logins. The caller uses it to see whether they accept a real client's login. The addresses replace those of the previous
// call. A pool with [Options].Strict or the policy [First] ignores them.
func (p *Pool) WantLogin(addrs []string) {
	addrs = slices.Sorted(slices.Values(addrs))
	p.mu.Lock()
	var changes []Change
	if !slices.Equal(addrs, p.wanted) {
		p.wanted = addrs
		p.wantedTurns.Store(0)
		s := p.current.Load()
		changes = p.publish(s.Options, s.members)
	}
	p.mu.Unlock()
	p.notify(changes)
}

// pickWanted reserves a connection on a wanted endpoint if it is the turn of those endpoints, and otherwise returns nil.
func (s *snapshot) pickWanted(q query) *endpointState {
	if len(s.wanted) == 0 || s.hasFixedOrder() || q.isRetry() {
		return nil
	}
	if isTheirTurn := q.pool.wantedTurns.Add(1)%wantedEvery == 1; !isTheirTurn {
		return nil
	}
	return q.takeAny(s.wanted)
}
