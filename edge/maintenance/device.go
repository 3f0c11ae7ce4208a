package maintenance

import (
	"encoding/json"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
)

// MaxDeviceConnections is the number of connections that one edge lists for a client id. It counts the others.
const MaxDeviceConnections = 100

// These limits keep a response within the 1 MiB of a gossip message. The JSON of a connection with the longest client id and user name
// still fits, even if each of their bytes is escaped.
const (
	maxConnectionBytes = 896 << 10
	maxEventBytes      = 64 << 10
	maxEvents          = 100
)

// Devices is what a search for a device needs from the rest of the edge. Its functions are called concurrently.
type Devices struct {
	// Find returns what this edge knows about a client id.
	Find func(clientID string) Device
	// ProtectsReads reports whether reading the admin address needs a token. Known is false while the edge is starting.
	ProtectsReads func() (protects, known bool)
}

// Device is what one edge, or several together, know about a client id. Edges send it to each other, so its JSON must stay compatible.
type Device struct {
	Total        int                `json:"total"` // The open connections, including those that are not listed.
	Connections  []proxy.Connection `json:"connections"`
	Unidentified int                `json:"unidentified"` // The connections whose client id is unknown.
	History      device.Report      `json:"history"`
}

// findRequest asks an edge what it knows about a client id.
type findRequest struct {
	ID        uint64 `json:"id"`
	ClientID  []byte `json:"client_id"` // A JSON string would change an id that is not UTF-8.
	Protected bool   `json:"protected"` // The sender has admin.protect_reads.
}

// serveFind responds to the request of another edge. It trusts what that edge says about itself, because the sender has the gossip key.
func (x *Exchange) serveFind(r *findRequest) *exchangeResponse {
	response := &exchangeResponse{ID: r.ID}
	switch protects, known := x.devices.ProtectsReads(); {
	case !known:
		response.State = Upgrading
	case protects && !r.Protected:
		response.State = Protected
	case len(r.ClientID) == 0: // An empty id would match all clients. Only a newer version would send it, so this edge is too old.
		response.State = TooOld
	default:
		response.Device, response.State = x.findLocally(string(r.ClientID))
	}
	return response
}

// findLocally searches this edge. The state is [Upgrading] if another process may have some of the edge's connections.
func (x *Exchange) findLocally(clientID string) (*Device, ReportState) {
	state := x.coordinator.completeness()
	return new(x.devices.Find(clientID).bounded()), state
}

// bounded drops the connections and the oldest events that exceed the limits of one edge.
func (d Device) bounded() Device {
	d.Connections = truncate(d.Connections, MaxDeviceConnections, maxConnectionBytes)
	events := d.History.Events
	d.History.Events = truncate(events, maxEvents, maxEventBytes)
	if dropped := events[len(d.History.Events):]; len(dropped) > 0 && dropped[0].Time.After(d.History.Since) {
		d.History.Since = dropped[0].Time
	}
	return d
}

// truncate returns the longest prefix of a list that has at most maxItems, and whose JSON has at most maxBytes.
func truncate[T any](list []T, maxItems, maxBytes int) []T {
	size := 0
	for i, item := range list {
		data, err := json.Marshal(item)
		size += len(data) + len(",")
		if err != nil || i == maxItems || size > maxBytes {
			return list[:i]
		}
	}
	return list
}
