package problems

import (
	"slices"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/problem"
)

// checkIdleAgent reports an agent that has nothing to announce. An agent runs on an EMQX host, and announces the ports in its configuration
// file to the edges. A port is "waiting" until it first passes its health check.
//
// Hosts may share one file, which then lists ports that this host lacks. So the problem is reported only if all ports are waiting, and not
// on an edge, whose host may run no node at all.
func (f *finder) checkIdleAgent() {
	ports := f.Announced.Announcements
	isFromFile := func(p announce.EndpointStatus) bool { return p.Container == "" } // Other ports come from the labels of containers.
	firstFromFile := slices.IndexFunc(ports, isFromFile)
	allWaiting := !slices.ContainsFunc(ports, func(p announce.EndpointStatus) bool { return p.State != "waiting" })
	isEdge := slices.ContainsFunc(f.Listeners, func(l admin.Listener) bool { return l.Protocol != "grpc" })
	if firstFromFile < 0 || !allWaiting || isEdge {
		return
	}
	f.add(problem.NothingAnnounced, "gossip announcements", "this agent announces nothing, because none of its listed ports has ever worked (%s: %s)",
		ports[firstFromFile].Address, ports[firstFromFile].Reason)
}
