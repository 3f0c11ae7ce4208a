package hookgate

// Lacking returns the endpoints whose nodes are reported to lack their hooks, by upstream and address, with the reason. It may list more
// endpoints than the gate withholds from clients: it has no time limit, ignores the upstream's policy, and covers all hooks, not only the
// auth hooks (client.authenticate and client.authorize).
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

// shouldHaveHooks reports whether r's node is still meant to have the hooks that r says are missing. The operator may have removed them.
func (g *Gate) shouldHaveHooks(r report) bool {
	if isAboutAuthHooks := r.Checks; isAboutAuthHooks {
		return true // A report about auth hooks is ended when they are removed; see retire.go.
	}
	// A node has a separate report about its non-auth hooks. That one is not ended in this way, so look for signs of a removal here.
	authReport := g.reports[r.authReportKey()]
	if authReport.Load.At.After(r.At) {
		return false // The node has since loaded a list with auth hooks, which presumably replaces the missing list.
	}
	// The hooks are still in use if another node of the cluster has non-auth hooks.
	for _, other := range g.reports {
		hasNonAuthHooks := !other.Checks && !other.Missing && !other.Retired
		if hasNonAuthHooks && other.clusterID() == r.clusterID() {
			return true
		}
	}
	return false
}
