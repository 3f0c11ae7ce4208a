package hookgate

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
)

// An operator may remove the auth hooks (client.authenticate and client.authorize) on purpose, and the nodes must then not stay excluded
// from the pools. A report is the stored form of the latest observation of whether a node has its hooks. Each node has up to two: one about
// its auth hooks, with Checks set, and one about its non-auth hooks. A removal is detected in two stages:
//
//  1. Retired: the process that made the report no longer serves auth hooks. Only Retired is set, so a node that lacks them stays excluded.
//  2. Ended: the node is no longer expected to have them. Retired is set and Missing is cleared, which lifts the exclusion.

// retire retires or ends the reports about hooks that seem to have been removed.
func (g *Gate) retire(now time.Time) {
	for _, r := range g.reports {
		switch isAboutAuthHooks := r.Checks; {
		case !g.isOwnReport(r) || r.hasEnded():
		case isAboutAuthHooks:
			g.retireOwn(r, now)
		case len(g.config.Observers) == 0:
			g.endReport(r, r.At, now) // This report excludes nothing, but would otherwise cause probes for as long as the node runs.
		}
	}
	hasAuthHooks := g.clustersWithAuthHooks()
	for _, r := range g.reports {
		lacksAuthHooks := r.Checks && r.Missing
		if !lacksAuthHooks || hasAuthHooks[r.clusterID()] {
			continue
		}
		// No node of the cluster has auth hooks any more. If this node unloaded its auth hooks and then first loaded non-auth hooks, the
		// operator has reconfigured its exhook. Non-auth hooks that it had before belong to a second exhook entry in EMQX, and prove nothing.
		if nonAuth := g.reports[subject{Node: r.Node, Host: r.Host, Checks: false}]; r.Unloaded && nonAuth.FirstLoad.After(r.At) {
			g.endReport(r, nonAuth.FirstLoad, now)
		} else if r.Retired {
			g.endReport(r, r.At, now)
		}
	}
}

// retireOwn retires a report of this process if the hook upstream (observer) that made it no longer serves auth hooks. It ends the report
// instead if the node has since loaded a list without auth hooks from that upstream.
func (g *Gate) retireOwn(r report, now time.Time) {
	var loadedAt time.Time
	madeReport := func(name string) bool { return hash(name) == r.Observer }
	observerExists := slices.ContainsFunc(slices.Collect(maps.Keys(g.config.Observers)), madeReport)
	// If the report's observer is gone, it may have been renamed, so all observers are consulted.
	for name, observer := range g.config.Observers {
		if observerExists && !madeReport(name) {
			continue
		}
		observed := observer.Observations()
		i := slices.IndexFunc(observed, func(o exhook.Observation) bool { return o.Node == r.Node })
		switch {
		case i < 0:
			if observer.MayCheckClients() {
				return // The observer has not seen the node, but may still serve auth hooks.
			}
		case g.subjectOf(observed[i]).Checks:
			return // The observer still serves auth hooks to the node.
		case r.Missing && observed[i].Missing && !observed[i].LoadedAt.After(r.At):
			return // The observer's list of hooks has changed, but the node has not loaded the new list yet.
		case observerExists && !observed[i].Missing:
			loadedAt = observed[i].LoadedAt.Round(0)
		}
	}
	switch {
	case loadedAt.After(r.At):
		g.endReport(r, loadedAt, now)
	case !r.Retired:
		r.Retired = true
		g.writeReport(r, now)
	}
}

// endReportsAtOldAddresses handles a node with a name such as emqx@127.0.0.1 that has regained its hooks, but calls from a new address.
// Reports about such a name are keyed by address too, so the new report does not replace the old ones.
func (g *Gate) endReportsAtOldAddresses(s subject, o exhook.Observation, observer string, now time.Time) {
	if o.Missing || !isLoopbackName(s.Node) {
		return
	}
	for _, r := range g.reports {
		hasMoved := r.Node == s.Node && r.Host != s.Host && o.At.After(r.At)
		if hasMoved && r.Missing && g.isOwnReport(r) && r.Observer == hash(observer) {
			g.endReport(r, o.At.Round(0), now)
		}
	}
}

// endReport replaces a report with one that excludes nothing. A deletion would make a member that still has an older observation
// report it again.
func (g *Gate) endReport(r report, at, now time.Time) {
	ended := report{subject: r.subject, Cluster: r.Cluster, Source: r.Source, At: at, Member: r.Member, Observer: r.Observer, Retired: true}
	g.writeReport(ended, now)
}

// clusterID identifies an EMQX cluster. Nodes with loopback names cannot form a cluster across hosts.
type clusterID struct {
	name string
	host netip.Addr
}

func (r report) clusterID() clusterID { return clusterID{r.Cluster, r.Host} }

// clustersWithAuthHooks returns the EMQX clusters in which at least one node has auth hooks.
func (g *Gate) clustersWithAuthHooks() map[clusterID]bool {
	clusters := make(map[clusterID]bool)
	for _, r := range g.reports {
		if r.Checks && !r.Missing && !r.Retired {
			clusters[r.clusterID()] = true
		}
	}
	return clusters
}

// exHookSeemsRemoved reports whether all nodes of an upstream have been without auth hooks for so long that ExHook was probably removed
// from EMQX. Time is the only evidence, because EMQX makes the same calls when an exhook is merely disabled.
func (g *Gate) exHookSeemsRemoved(upstream string, now time.Time) bool {
	hasAuthHooks := g.clustersWithAuthHooks()
	longWithoutHooks := make(map[string]bool) // By address.
	for s, refs := range g.matched {
		r := g.reports[s]
		lacksAuthHooks := r.Checks && r.Missing
		if lacksAuthHooks && !hasAuthHooks[r.clusterID()] && now.Sub(r.At) >= hookLoadWait {
			for _, ref := range refs {
				longWithoutHooks[ref.Address] = longWithoutHooks[ref.Address] || ref.Upstream == upstream
			}
		}
	}
	mayStillUseExHook := func(m balancer.Member) bool { return !longWithoutHooks[m.Addr] }
	return !slices.ContainsFunc(g.config.Upstreams[upstream].Pool.Members(), mayStillUseExHook)
}
