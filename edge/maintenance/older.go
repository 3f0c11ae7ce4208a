package maintenance

import (
	"cmp"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// This file lets a drain work with edges that run older versions of mqedge.

// targetsFor returns the targets to ask another edge about, in place of t. A version that cannot drain by node name would find no clients
// for a node, and report that it is done. So such an edge is asked about each of the node's endpoints.
func targetsFor(p peer, s *intent.State, t intent.Target) []intent.Target {
	if p.supportsDrainByNode {
		return []intent.Target{t}
	}
	return s.WithoutNodes(t)
}

// plus adds up an older edge's reports about two targets from targetsFor. The state is [Complete] only if both states are. It is [Enabled],
// which means that the drain was undone, if either state is.
func (r Report) plus(other Report) Report {
	sum := Report{
		State: r.State, Connections: r.Connections + other.Connections, Away: r.Away + other.Away, Stranded: r.Stranded + other.Stranded,
		Opaque: r.Opaque + other.Opaque, Paused: cmp.Or(r.Paused, other.Paused), Run: cmp.Or(r.Run, other.Run),
	}
	if r.State == Complete || other.State == Enabled {
		sum.State = other.State
	}
	sum.Evicted.addAll(r.Evicted.Live, r.Evicted.Reasons)
	sum.Evicted.addAll(other.Evicted.Live, other.Evicted.Reasons)
	return sum
}

// publishedReport makes a report for an edge that cannot be queried, from the connection counts that the edge last published by gossip.
func (p peer) publishedReport(endpoints []intent.EndpointState) Report {
	report := Report{State: TooOld}
	for _, e := range endpoints {
		report.Connections += p.remaining[endpointHash(e.Place)]
	}
	return report
}
