package hookgate

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
)

// A node normally gets no new clients while a [report] says that its auth hooks (authenticate, authorize) are Missing, because it has
// Unloaded them or failed to load them. If the operator has removed them on purpose, that report must end. It ends when the node loads a
// list without auth hooks from the hook upstream (observer) that made the report.
//
// Two weaker signs count only once no node of the cluster has auth hooks:
//
//   - The node has unloaded its auth hooks, and then loaded non-auth hooks for the first time.
//   - The report is Retired, which means that its observer no longer serves auth hooks.

// retire ends or retires the reports about hooks that seem to have been removed.
func (g *Gate) retire(now time.Time) {
	for _, r := range g.reports {
		switch {
		case !g.isOwnReport(r) || r.hasEnded():
		case r.isAboutAuthHooks():
			g.retireOwn(r, now)
		case len(g.config.Observers) == 0:
			g.endReport(r, r.At, now) // Otherwise [Gate.probeAll] could keep probing the node for as long as it runs.
		}
	}
	hasAuthHooks := g.clustersWithAuthHooks()
	for _, r := range g.reports {
		if !r.lacksAuthHooks() || hasAuthHooks[r.clusterID()] {
			continue
		}
		// Non-auth hooks from before the unload belong to a second exhook entry in EMQX, and prove nothing.
		nonAuthReport := g.reports[subject{Node: r.Node, Host: r.Host, Checks: false}]
		if swappedForNonAuthHooks := r.Unloaded && nonAuthReport.FirstLoad.After(r.At); swappedForNonAuthHooks {
			g.endReport(r, nonAuthReport.FirstLoad, now)
		} else if r.Retired {
			g.endReport(r, r.At, now)
		}
	}
}

// retireOwn retires a report of this process if its observer no longer serves auth hooks, or ends it if the node has loaded the new list.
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
		if nodeIsUnknown := i < 0; nodeIsUnknown {
			if mayServeAuthHooks := observer.MayCheckClients(); mayServeAuthHooks {
				return
			}
			continue
		}
		o := observed[i]
		if servesAuthHooks := g.subjectOf(o).isAboutAuthHooks(); servesAuthHooks {
			return
		}
		// The observer now offers a list without auth hooks. Wait until the node has fetched it.
		if loadedNothingSinceReport := r.Missing && o.Missing && !o.LoadedAt.After(r.At); loadedNothingSinceReport {
			return
		}
		if hasListFromSameObserver := observerExists && !o.Missing; hasListFromSameObserver {
			loadedAt = o.LoadedAt.Round(0)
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

// endReport replaces a report with a tombstone, so that no process reports an observation from before endedAt again.
func (g *Gate) endReport(r report, endedAt, now time.Time) {
	ended := report{
		subject: r.subject, Cluster: r.Cluster, Source: r.Source, At: endedAt, Member: r.Member, Observer: r.Observer, Retired: true,
	}
	g.writeReport(ended, now)
}

type clusterID struct {
	name string
	host netip.Addr // Zero except for names such as emqx@127.0.0.1, which cannot form a cluster across hosts.
}

func (r report) clusterID() clusterID { return clusterID{name: r.Cluster, host: r.Host} }
func (g *Gate) clustersWithAuthHooks() map[clusterID]bool {
	clusters := make(map[clusterID]bool)
	for _, r := range g.reports {
		if r.isAboutAuthHooks() && !r.Missing && !r.Retired {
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
		if r.lacksAuthHooks() && !hasAuthHooks[r.clusterID()] && now.Sub(r.At) >= hookLoadWait {
			for _, ref := range refs {
				longWithoutHooks[ref.Address] = longWithoutHooks[ref.Address] || ref.Upstream == upstream
			}
		}
	}
	mayStillUseExHook := func(m balancer.Member) bool { return !longWithoutHooks[m.Addr] }
	return !slices.ContainsFunc(g.config.Upstreams[upstream].Pool.Members(), mayStillUseExHook)
}
