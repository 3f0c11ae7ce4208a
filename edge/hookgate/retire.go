package hookgate

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
)

// This file decides when a report ends: when the hooks are no longer expected of its node.

// retire ends the reports about hooks that are no longer expected of their nodes.
func (g *Gate) retire(now time.Time) {
	for _, r := range g.reports {
		switch {
		case !g.owns(r) || r.ended():
		case r.Checks:
			g.retireOwn(r, now)
		case len(g.config.Observers) == 0:
			g.end(r, r.At, now) // It excludes nothing, but the node would be probed for as long as it runs.
		}
	}
	checking := g.checkingClusters()
	for _, r := range g.reports {
		if !r.Checks || !r.Missing || checking[r.clusterID()] {
			continue
		}
		// A load of other hooks may belong to a second exhook entry. It replaces the unloaded hooks only if the node never had it before.
		if other := g.reports[subject{Node: r.Node, Host: r.Host}]; r.Unloaded && other.FirstLoad.After(r.At) {
			g.end(r, other.FirstLoad, now)
		} else if r.Retired {
			g.end(r, r.At, now)
		}
	}
}

// retireOwn retires a report of this member if its upstream no longer serves hooks that check clients.
func (g *Gate) retireOwn(r report, now time.Time) {
	var loadedAt time.Time
	exists := slices.ContainsFunc(slices.Collect(maps.Keys(g.config.Observers)), func(name string) bool { return hash(name) == r.Observer })
	for name, observer := range g.config.Observers {
		if exists && hash(name) != r.Observer {
			continue // Otherwise any upstream may be the same one under a new name.
		}
		all := observer.Observations()
		i := slices.IndexFunc(all, func(o exhook.Observation) bool { return o.Node == r.Node })
		switch {
		case i < 0:
			if observer.MayCheckClients() {
				return
			}
		case g.subjectOf(all[i]).Checks, r.Missing && all[i].Missing && !all[i].LoadedAt.After(r.At):
			return // A node that has got no list since it lost its hooks still lacks those of the former one.
		case exists && !all[i].Missing:
			loadedAt = all[i].LoadedAt.Round(0)
		}
	}
	switch {
	case loadedAt.After(r.At):
		g.end(r, loadedAt, now)
	case !r.Retired:
		r.Retired = true
		g.write(r, now)
	}
}

// endAtFormerSources ends an observer's reports of missing hooks once the node has them, and calls it from another address. For a loopback
// name that makes another subject, so no observation would replace these reports.
func (g *Gate) endAtFormerSources(s subject, o exhook.Observation, observer string, now time.Time) {
	if o.Missing || !isLoopbackName(s.Node) {
		return
	}
	for _, r := range g.reports {
		hasMoved := r.Node == s.Node && r.Host != s.Host && o.At.After(r.At)
		if hasMoved && r.Missing && g.owns(r) && r.Observer == hash(observer) {
			g.end(r, o.At.Round(0), now)
		}
	}
}

// end replaces a report with one that excludes nothing. A deletion would make a member that still has an older observation report it again.
func (g *Gate) end(r report, at, now time.Time) {
	g.write(report{subject: r.subject, Cluster: r.Cluster, Source: r.Source, At: at, Member: r.Member, Observer: r.Observer, Retired: true}, now)
}

// clusterID identifies an EMQX cluster. Nodes with loopback names cannot form one with those of another host.
type clusterID struct {
	name string
	host netip.Addr
}

func (r report) clusterID() clusterID { return clusterID{r.Cluster, r.Host} }

// checkingClusters returns the EMQX clusters in which a node has hooks that check clients.
func (g *Gate) checkingClusters() map[clusterID]bool {
	clusters := make(map[clusterID]bool)
	for _, r := range g.reports {
		if r.Checks && !r.Missing && !r.Retired {
			clusters[r.clusterID()] = true
		}
	}
	return clusters
}

// runsWithoutHooks reports whether all nodes of an upstream have been without hooks for so long that ExHook was probably removed from EMQX.
// EMQX does not tell that apart from a disabled exhook.
func (g *Gate) runsWithoutHooks(upstream string, now time.Time) bool {
	checking, without := g.checkingClusters(), make(map[string]bool)
	for s, all := range g.places {
		if r := g.reports[s]; r.Checks && r.Missing && !checking[r.clusterID()] && now.Sub(r.At) >= awaitLoad {
			for _, p := range all {
				without[p.Address] = without[p.Address] || p.Upstream == upstream
			}
		}
	}
	return !slices.ContainsFunc(g.config.Upstreams[upstream].Pool.Members(), func(m balancer.Member) bool { return !without[m.Addr] })
}
