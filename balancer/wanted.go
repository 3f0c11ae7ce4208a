package balancer

import "slices"

// A caller may need to see whether an endpoint accepts the login of a real client, but the pool's policy may never send a client there.
// [Pool.WantLogin] reserves some clients for such "wanted" endpoints.

// Wanted endpoints get at least one of every wantedEvery new clients. The share is small because they may be refusing everybody.
const wantedEvery = 8

// WantLogin replaces the addresses of the wanted endpoints. The next new client, and then every eighth, goes to one of them, even if it is
// loaded or has refused logins. Only primary endpoints can be wanted. WantLogin has no effect with [Options].Strict or the policy [First].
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

// pickWanted reserves a connection on a wanted endpoint for one of every wantedEvery new clients. For the others it returns nil.
func (s *snapshot) pickWanted(q query) *endpointState {
	if len(s.loginTestTargets) == 0 || s.ignoresLoad() || q.isRetry() {
		return nil
	}
	if isTheirTurn := q.pool.wantedTurns.Add(1)%wantedEvery == 1; !isTheirTurn {
		return nil
	}
	return q.takeAny(s.loginTestTargets)
}
