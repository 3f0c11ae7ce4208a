package hookgate

// Lacking returns the endpoints whose nodes are reported to lack their hooks, by upstream and address, with the reason. Unlike an
// exclusion, that does not lapse, does not depend on the upstream's policy, and also covers hooks that check nobody.
func (g *Gate) Lacking() map[[2]string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	lacking := make(map[[2]string]string)
	for s, r := range g.reports {
		if !r.Missing || !g.isExpected(r) {
			continue
		}
		for _, p := range g.places[s] {
			lacking[[2]string{p.Upstream, p.Address}] = r.reason()
		}
	}
	return lacking
}

// isExpected reports whether a node should have the hooks of a report. A report about hooks that check clients ends when they are no
// longer expected. Other reports stay, so they count only while another node has such hooks, and this one has loaded no new list.
func (g *Gate) isExpected(r report) bool {
	if r.Checks {
		return true
	}
	checking := g.reports[subject{Node: r.Node, Host: r.Host, Checks: true}]
	if checking.Load.At.After(r.At) {
		return false
	}
	for _, other := range g.reports {
		hasSuchHooks := !other.Checks && !other.Missing && !other.Retired
		if hasSuchHooks && other.clusterID() == r.clusterID() {
			return true
		}
	}
	return false
}
