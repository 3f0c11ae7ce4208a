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
	if node := s.current.node(); node != nil && hasFailedToJoin(node) {
		found.Add(maintenance.SearchedEdge{Edge: maintenance.UnknownEdges, State: maintenance.Unreachable}, nil)
	}
	return found
}

// hasFailedToJoin reports whether the file names other members, but the node has never reached one, and so does not know their names.
func hasFailedToJoin(node *gossip.Node) bool {
	return len(node.Members()) <= 1 && slices.ContainsFunc(problem.In(node.Problem()), gossip.MeansAlone)
}

func (s *status) OtherEdges() int { return s.maintenance.Exchange().OtherEdges(time.Now()) }

// findDevice returns this edge's part of a search on all edges.
func (e *Edge) findDevice(clientID string) maintenance.Device {
	s, filter := e.status(), group.Filter{ClientID: clientID}
	total, listed := s.Connections(filter, maintenance.MaxDeviceConnections)
	found := maintenance.Device{Total: total, Connections: slices.Collect(listed), History: s.DeviceHistory(clientID)}
	found.Unidentified, _ = s.Connections(filter.Undecided(), 0)
	return found
}

// protectsReads returns admin.protect_reads. Gossip can deliver a request just before the first configuration is in force.
func (f *inForce) protectsReads() (protects, known bool) {
	c := f.Load().config
	if c == nil {
		return false, false
	}
	return c.Admin.ProtectReads, true
}
