package hookgate

// The mqedge processes that serve an EMQX node's hooks make up to two reports about it: one about its auth hooks, and one about the others.

// Lacking returns the endpoints whose nodes lack hooks of either kind, by upstream and address, with the reason. Some may still get
// clients, because the gate withholds a node only for its auth hooks, and not in every case.
func (g *Gate) Lacking() map[[2]string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	lacking := make(map[[2]string]string)
	for subj, r := range g.reports {
		if !r.Missing || !g.shouldHaveHooks(r) {
			continue
		}
		for _, ref := range g.matched[subj] {
			lacking[[2]string{ref.Upstream, ref.Address}] = r.reason()
		}
	}
	return lacking
}

// shouldHaveHooks returns false if the operator seems to have removed the missing hooks on purpose.
func (g *Gate) shouldHaveHooks(r report) bool {
	if r.isAboutAuthHooks() {
		return true // After a removal, [Gate.retire] clears Missing.
	}
	authHooksLoadedAt := g.reports[r.authReportKey()].Load.At
	if authHooksLoadedAt.After(r.At) {
		return false // The operator has presumably added auth hooks to the same exhook, so the other report covers it now.
	}
	// The hooks are still wanted if another node of the cluster has them.
	for _, other := range g.reports {
		isStillServed := !other.Retired
		hasNonAuthHooks := !other.isAboutAuthHooks() && !other.Missing && isStillServed
		if hasNonAuthHooks && other.clusterID() == r.clusterID() {
			return true
		}
	}
	return false
}
