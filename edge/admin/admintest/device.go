package admintest

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/group"
)

// DevicePart is the response of another edge to a search for a device.
type DevicePart struct {
	Edge  string
	State maintenance.ReportState
	Found *maintenance.Device
}

func (s source) DeviceHistory(clientID string) device.Report {
	return s.Devices.Report(clientID, nil, time.Now().Add(-time.Hour))
}

func (s source) FindDevice(_ context.Context, clientID string, o maintenance.FindOptions) maintenance.DeviceSearch {
	total, listed := s.Connections(group.Filter{ClientID: clientID}, maintenance.MaxDeviceConnections)
	own := maintenance.Device{Total: total, Connections: slices.Collect(listed), History: s.DeviceHistory(clientID)}
	search := maintenance.NewDeviceSearch()
	search.Add(maintenance.SearchedEdge{Edge: o.Host, Self: true, State: maintenance.Complete}, &own)
	s.Locked(func() {
		for _, part := range s.Elsewhere {
			search.Add(maintenance.SearchedEdge{Edge: part.Edge, State: part.State}, part.Found)
		}
	})
	return search
}

func (s source) OtherEdges() int { return getLocked(s.Scene, func() int { return len(s.Elsewhere) }) }
