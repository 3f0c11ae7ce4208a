package edge

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/group"
)

func (s *status) FindDevice(ctx context.Context, clientID string, o maintenance.FindOptions) maintenance.DeviceSearch {
	found := s.maintenance.Exchange().FindDevice(ctx, clientID, o)
	if node := s.current.gossipNode(); node != nil && hasFailedToJoin(node) {
		found.Add(maintenance.SearchedEdge{Edge: maintenance.UnknownEdges, State: maintenance.Unreachable}, nil)
	}
	return found
}

// hasFailedToJoin reports whether this process's gossip node has tried in vain to join other members. Other edges may then exist
// whose names it does not know.
func hasFailedToJoin(node *gossip.Node) bool {
	return len(node.Members()) <= 1 && slices.ContainsFunc(problem.In(node.Problem()), gossip.MeansAlone)
}

func (s *status) OtherEdges() int { return s.maintenance.Exchange().OtherEdges(time.Now()) }

// findDevice returns this edge's part of a search on all edges.
func (e *Edge) findDevice(clientID string) maintenance.Device {
	s, filter := e.status(), group.Filter{ClientID: clientID}
	total, listed := s.Connections(filter, maintenance.MaxDeviceConnections)
	found := maintenance.Device{Total: total, Connections: slices.Collect(listed), History: s.DeviceHistory(clientID)}
	const countOnly = 0
	// Undecided matches the connections whose client id is unknown.
	found.Unidentified, _ = s.Connections(filter.Undecided(), countOnly)
	return found
}

// protectsReads returns admin.protect_reads, which also guards searches from other edges. known is false if such a search arrives before
// the first configuration is in force.
func (f *currentGeneration) protectsReads() (protects, known bool) {
	c := f.Load().config
	if c == nil {
		return false, false
	}
	return c.Admin.ProtectReads, true
}
