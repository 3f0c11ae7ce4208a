package maintenance

import (
	"cmp"
	"time"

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

// reports asks the other edges about a command, and returns their latest reports by member. c.mu is held.
func (c *Coordinator) reports(command intent.Command, peers []peer, now time.Time) map[string]Report {
	asked := make(map[intent.Target][]peer)
	for _, p := range peers {
		for _, t := range targetsFor(p, &c.latest.Load().state, command.Target) {
			asked[t] = append(asked[t], p)
		}
	}
	reports := make(map[string]Report)
	for t, peers := range asked {
		responses := c.ask(intent.Command{Target: t, Stamp: command.Stamp}, peers, now)
		for _, p := range peers {
			part := recentReport(responses, p.Name, now)
			if sum, found := reports[p.Name]; found {
				part = sum.plus(part)
			}
			reports[p.Name] = part
		}
	}
	return reports
}

// recentReport returns the report of a member. The member is silent if it has not responded to a query that was sent within reportLifetime.
func recentReport(responses map[string]queryResponse, member string, now time.Time) Report {
	r, found := responses[member]
	if !found || now.Sub(r.Sent) > reportLifetime {
		return Report{State: Silent}
	}
	return r.Report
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
