package fitness

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Split divides a report by upstream. An upstream is deciding if it serves MQTT clients and contains the target, the node to restart. Only
// faults in those upstreams stop a rolling restart.
func Split(f maintenance.Fitness) (deciding, others maintenance.Fitness) {
	deciding, others = f, f
	deciding.Edges, others.Edges = slices.Clone(f.Edges), slices.Clone(f.Edges)
	for i, e := range f.Edges {
		decides := make(map[string]bool)
		for _, ep := range Targeted(e) {
			servesMQTTClients := ep.Devices
			decides[ep.Upstream] = servesMQTTClients
		}
		deciding.Edges[i].Endpoints = slicesx.Filter(e.Endpoints, func(ep endpoint) bool { return decides[ep.Upstream] })
		others.Edges[i].Endpoints = slicesx.Filter(e.Endpoints, func(ep endpoint) bool { return !decides[ep.Upstream] })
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
	// Earlier are the nodes that are restarted before the target. They are assumed to be fit.
	Earlier []string
}

// UnfitOthers names the other nodes that are unfit, drained, or gone since the start. It skips ignored nodes, backups that were already
// down at the start, and the former addresses of nodes that are still there.
func (c Cluster) UnfitOthers(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		atStart := edgeNamed(c.Start, e.Edge)
		for _, ep := range slices.Concat(e.Endpoints, goneSince(atStart, e)) {
			isExempt := ep.Targeted || c.ignores(ep) || wasDownBackup(ep, atStart) || isFormerAddress(ep, e)
			if obstacle := c.obstacleOf(ep, e); obstacle != "" && !isExempt {
				found = append(found, obstacle)
			}
		}
		return found
	})
}

// Doubtful names the endpoints that may belong to the target, but whose clients a drain would not move. Pass the whole report, not a part
// from [Split].
func (c Cluster) Doubtful(f maintenance.Fitness) Findings {
	return onEachEdge(f, func(e edge) (found []string) {
		for _, ep := range e.Endpoints {
			if ep.Doubtful && !c.ignores(ep) {
				found = append(found, ep.Upstream+" "+ep.Endpoint.Endpoint)
			}
		}
		return found
	})
}

// Remaining returns the number of other nodes that can take the target's clients on this edge.
func Remaining(f maintenance.Fitness) int {
	thisEdge := f.Edges[0] // A report lists this edge first.
	nodes := make(map[string]bool)
	for _, ep := range thisEdge.Endpoints {
		if !ep.Targeted && obstacleOf(ep, thisEdge) == "" {
			nodes[NameOf(ep)] = true
		}
	}
	return len(nodes)
}

// WithoutPrimary names the upstreams in which no fit primary endpoint would be left. Unlike UnfitOthers, it disregards Ignored.
func (c Cluster) WithoutPrimary(f maintenance.Fitness) Findings {
	return emptiedUpstreams(f, "fit primary", func(ep endpoint, e edge) bool { return !ep.Backup && c.obstacleOf(ep, e) == "" })
}

func (c Cluster) obstacleOf(ep endpoint, e edge) string {
	if slices.Contains(c.Earlier, NameOf(ep)) {
		return ""
	}
	return obstacleOf(ep, e)
}

func (c Cluster) ignores(ep endpoint) bool {
	container, _, _ := strings.Cut(ep.Node, "@")
	names := []string{ep.Node, container, ep.Name, ep.Endpoint.Endpoint}
	return slices.ContainsFunc(c.Ignored, func(name string) bool { return name != "" && slices.Contains(names, name) })
}

func wasDownBackup(ep endpoint, atStart edge) bool {
	return slices.ContainsFunc(atStart.Endpoints, func(was endpoint) bool {
		wasDown := was.Down || hasVerdict(was, delivery.Down)
		return was.Endpoint == ep.Endpoint && was.Backup && wasDown
	})
}

// goneSince returns the endpoints of the nodes that an edge no longer has. They must count as unfit, because discovery removes a crashed
// container instead of reporting it as down.
func goneSince(before, now edge) (gone []endpoint) {
	for _, was := range before.Endpoints {
		remains := slices.ContainsFunc(now.Endpoints, func(ep endpoint) bool { return NameOf(ep) == NameOf(was) })
		if !remains && !was.Gone {
			gone = append(gone, endpoint{Endpoint: was.Endpoint, Targeted: was.Targeted, Gone: true})
		}
	}
	return gone
}

// edgeNamed returns one edge's part of the report, or the zero value.
func edgeNamed(f maintenance.Fitness, name string) edge {
	if i := slices.IndexFunc(f.Edges, func(e edge) bool { return e.Edge == name }); i >= 0 {
		return f.Edges[i]
	}
	return edge{}
}
