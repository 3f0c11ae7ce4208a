package fitness

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Split divides a report into the upstreams that decide about a rolling restart, which have both devices and the target, and the others.
func Split(f maintenance.Fitness) (deciding, others maintenance.Fitness) {
	deciding, others = f, f
	deciding.Edges, others.Edges = slices.Clone(f.Edges), slices.Clone(f.Edges)
	for i, e := range f.Edges {
		decides := make(map[string]bool)
		for _, one := range Targeted(e) {
			decides[one.Upstream] = one.Devices
		}
		deciding.Edges[i].Endpoints = slicesx.Filter(e.Endpoints, func(one endpoint) bool { return decides[one.Upstream] })
		others.Edges[i].Endpoints = slicesx.Filter(e.Endpoints, func(one endpoint) bool { return !decides[one.Upstream] })
	}
	return deciding, others
}

// LacksDeliveryCheck says where no delivery check covers the target, and how to turn it on.
func LacksDeliveryCheck(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) []string {
		targeted := Targeted(e)
		if len(targeted) == 0 || deliveryOf(e).Verdict != "" {
			return nil
		}
		return []string{"add `delivery: {}` to upstreams." + targeted[0].Upstream + ".health"}
	})
}

// Cluster decides whether the other nodes can do without a target.
type Cluster struct {
	// Start is the report on the same target from the start of the command.
	Start maintenance.Fitness
	// Ignored are the names or addresses of nodes that may be unfit or drained.
	Ignored []string
	// Earlier are the nodes that will have been restarted by the target's turn. They are assumed to be fit.
	Earlier []string
}

// UnfitOthers names the other nodes that are unfit, drained, or gone since the start.
func (c Cluster) UnfitOthers(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		atStart := edgeNamed(c.Start, e.Edge)
		for _, one := range slices.Concat(e.Endpoints, goneSince(atStart, e)) {
			isExempt := one.Targeted || c.ignores(one) || wasDownBackup(one, atStart) || hasMoved(one, e)
			if obstacle := c.obstacleOf(one, e); obstacle != "" && !isExempt {
				found = append(found, obstacle)
			}
		}
		return found
	})
}

// Doubtful names the endpoints whose clients a drain would leave, although they may be on the target. It needs a report that is not split.
func (c Cluster) Doubtful(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, one := range e.Endpoints {
			if one.Doubtful && !c.ignores(one) {
				found = append(found, one.Upstream+" "+one.Endpoint.Endpoint)
			}
		}
		return found
	})
}

// Remaining returns the number of other nodes that can take the target's clients on this edge.
func Remaining(f maintenance.Fitness) int {
	own := f.Edges[0]
	nodes := make(map[string]bool)
	for _, one := range own.Endpoints {
		if !one.Targeted && obstacleOf(one, own) == "" {
			nodes[NameOf(one)] = true
		}
	}
	return len(nodes)
}

// WithoutPrimary names the upstreams in which no fit primary endpoint would be left. Nothing is exempt from that.
func (c Cluster) WithoutPrimary(f maintenance.Fitness) Findings {
	return emptied(f, "fit primary", func(one endpoint, e edge) bool { return !one.Backup && c.obstacleOf(one, e) == "" })
}

func (c Cluster) obstacleOf(one endpoint, e edge) string {
	if slices.Contains(c.Earlier, NameOf(one)) {
		return ""
	}
	return obstacleOf(one, e)
}

func (c Cluster) ignores(e endpoint) bool {
	container, _, _ := strings.Cut(e.Node, "@")
	names := []string{e.Node, container, e.Name, e.Endpoint.Endpoint}
	return slices.ContainsFunc(c.Ignored, func(name string) bool { return name != "" && slices.Contains(names, name) })
}

func wasDownBackup(one endpoint, atStart edge) bool {
	return slices.ContainsFunc(atStart.Endpoints, func(was endpoint) bool {
		wasDown := was.Down || hasVerdict(was, delivery.Down)
		return was.Endpoint == one.Endpoint && was.Backup && wasDown
	})
}

// goneSince returns the endpoints of the nodes that an edge no longer has. Discovery removes a container that crashes.
func goneSince(before, now edge) (gone []endpoint) {
	for _, was := range before.Endpoints {
		remains := slices.ContainsFunc(now.Endpoints, func(e endpoint) bool { return NameOf(e) == NameOf(was) })
		if !remains && !was.Gone {
			gone = append(gone, endpoint{Endpoint: was.Endpoint, Targeted: was.Targeted, Gone: true})
		}
	}
	return gone
}

// edgeNamed returns the part of an edge, or zero.
func edgeNamed(f maintenance.Fitness, name string) edge {
	if i := slices.IndexFunc(f.Edges, func(e edge) bool { return e.Edge == name }); i >= 0 {
		return f.Edges[i]
	}
	return edge{}
}
