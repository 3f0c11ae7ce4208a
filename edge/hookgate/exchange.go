package hookgate

import (
	"time"

	"github.com/mqedge/mqedge/exhook"
)

// exchange writes the observations that are newer than their reports, and tells the observers what the reports add to them.
func (g *Gate) exchange(now time.Time) {
	latest := make(map[subject]report)
	g.observed = make(map[nodeID]bool)
	for name, observer := range g.config.Observers {
		for _, o := range observer.Observations() {
			s := g.subjectOf(o)
			g.observed[s.id()] = true
			g.endAtFormerSources(s, o, name, now)
			if outdated := inform(observer, o, g.reports[s], now); outdated {
				continue
			}
			// A node lacks its hooks as long as one of several upstreams says so.
			if other, found := latest[s]; !found || o.Missing && !other.Missing || o.Missing == other.Missing && o.At.After(other.At) {
				latest[s] = g.reportOf(s, o, name)
			}
		}
	}
	for s, r := range latest {
		switch stored, found := g.reports[s]; {
		case g.isNews(r, now):
			g.write(r, now)
		case found && stored.lacksLoadOf(r):
			stored.Load = r.Load
			g.write(stored, now)
		case found && stored.Member == 0 && r.Member != 0: // Without an owner, nobody could retire it.
			stored.Member, stored.Observer = r.Member, r.Observer
			g.write(stored, now)
		}
	}
}

// inform tells an observer what a report adds to its observation, and reports whether that is out of date.
func inform(observer Observer, o exhook.Observation, r report, now time.Time) (outdated bool) {
	isNewer := r.At.After(o.At)
	stoppedElsewhere := !o.Missing && r.Unloaded && r.Stopped
	isGone := stoppedElsewhere || r.Replaced
	// Probes renew the report of a node that runs. An old one would keep the observer from forgetting a node that has left the pools.
	hasProbeResult := r.Probed && !o.At.After(r.At) && (r.Stopped || !r.isOld(now))
	gotCurrentList := r.Load.At.After(o.Load.At) && r.Load.List == o.CurrentList
	switch {
	case isNewer && isGone:
		observer.NodeGone(o, r.At)
		return true
	case isNewer && o.Missing && !r.Missing:
		observer.NodeLoadedElsewhere(o, r.At)
		return true
	case o.Missing && hasProbeResult:
		observer.NodeRuns(o, !r.Stopped)
	case !o.Missing && gotCurrentList && o.Load.List != o.CurrentList:
		observer.NodeGotList(o, r.Load)
	}
	return false
}

// lacksLoadOf reports whether another report has a later load. The calls of a node reach several members, but its load reaches only one.
func (r report) lacksLoadOf(other report) bool {
	return !r.Missing && !r.Retired && other.Load.At.After(r.Load.At)
}

func (g *Gate) reportOf(s subject, o exhook.Observation, observer string) report {
	// The times are compared with those of other processes, so they must not have a monotonic reading.
	r := report{subject: s, Cluster: o.Cluster, Source: o.Source.Unmap(), At: o.At.Round(0), Missing: o.Missing, Unloaded: o.Unloaded}
	r.Member, r.Observer = g.self(), hash(observer)
	r.OnlyAuthorizes = o.OnlyAuthorizes
	r.Probed, r.Stopped = o.Stopped, o.Stopped // After a restart, the observer may remember more than the store.
	if stored, found := g.reports[s]; found {
		r.FirstLoad = stored.FirstLoad
		if stored.Probed && stored.At.Equal(r.At) { // The node may have no endpoint left at which to repeat the probe.
			r.Probed, r.Stopped, r.Lapses = true, stored.Stopped, stored.Lapses
		}
	} else if !o.Missing && !s.Checks {
		r.FirstLoad = o.LoadedAt.Round(0)
	}
	if !o.Missing {
		r.Load = g.reports[s].Load
		if o.Load.At.After(r.Load.At) {
			r.Load = o.Load
		}
	}
	if member := g.member().Addr(); r.Source.IsLoopback() && member.IsValid() && !member.IsLoopback() {
		r.Source = member // A sidecar has the address of its node.
	}
	if r.Missing && !r.Unloaded {
		r.Lapses = r.At.Add(awaitLoad)
	}
	return r
}

// isNews reports whether r must replace the stored report. The calls of a node that is known to have its hooks only renew it.
func (g *Gate) isNews(r report, now time.Time) bool {
	stored, found := g.reports[r.subject]
	switch {
	case !found:
		return now.Sub(r.At) < reportLifetime
	case stored.Retired, stored.local && g.shares(r.subject): // The hooks are served again, or sharing has begun since.
		return !r.At.Before(stored.At)
	case !r.At.After(stored.At):
		return false
	}
	// Members that see different sources must not overwrite each other's report at every call.
	moved := r.Source != stored.Source && r.At.Sub(stored.At) > time.Minute
	last := g.lastMatchOf(r.subject, now)
	survivedOutage := last.mayHaveCrashed(stored) && !last.mayHaveCrashed(r)
	return r.Missing || stored.Missing || moved || survivedOutage || stored.lacksLoadOf(r) || stored.isOld(now)
}
