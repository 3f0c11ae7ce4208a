package problems

import (
	"slices"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/problem"
)

// idleAgent reports an agent whose file lists ports, none of which has ever worked. Hosts may share a file, so one port that has worked is
// enough, and an edge need not have any of the nodes.
func (f *finder) idleAgent() {
	ports := f.Announced.Announcements
	listed := slices.IndexFunc(ports, func(p announce.EndpointStatus) bool { return p.Container == "" })
	allWait := !slices.ContainsFunc(ports, func(p announce.EndpointStatus) bool { return p.State != "waiting" })
	isEdge := slices.ContainsFunc(f.Listeners, func(l admin.Listener) bool { return l.Protocol != "grpc" })
	if listed < 0 || !allWait || isEdge {
		return
	}
	f.add(problem.NothingAnnounced, "gossip announcements", "this agent announces nothing, because none of its listed ports has ever worked (%s: %s)",
		ports[listed].Address, ports[listed].Reason)
}
