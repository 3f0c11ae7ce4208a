package maintenance

import (
	"cmp"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// targetsFor returns the targets about which another edge is asked in place of t. A version that knows no nodes would find none of their clients, and report that
// it is done. So it is asked about each endpoint.
func targetsFor(p peer, s *intent.State, t intent.Target) []intent.Target {
	if p.knowsNodes {
		return []intent.Target{t}
	}
	return s.WithoutNodes(t)
}

// plus joins two reports of an edge that knows no nodes. The result is complete only if both are, and it is enabled if either is.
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

// publishedReport stands in for the report of an edge that cannot be asked. It has the connections that the edge has last published for some endpoints.
func (p peer) publishedReport(endpoints []intent.EndpointState) Report {
	report := Report{State: TooOld}
	for _, e := range endpoints {
		report.Connections += p.left[leftKey(e.Place)]
	}
	return report
}
