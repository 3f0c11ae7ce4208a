// Package admintest serves an invented state through a real admin server, so that the dashboard and the output of commands can be tested
// without a running edge.
//
// A test fills a [Scene], for example with an endpoint that is down, and calls [Scene.Serve]. The test then points a browser or a command
// at the returned address. Afterwards, [Scene.Calls] lists the changes that were requested, such as a drain.
package admintest

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Scene is a process whose state a test decides. While it is served, change its fields within [Scene.Locked].
type Scene struct {
	ProtectReads  bool   // Set it before the scene is served.
	ReadTokenFile string // Set it before the scene is served.

	// IsOwner replaces the kernel, so that a test can be another user. If it is nil, every caller is an owner, also on macOS.
	IsOwner func(net.Conn) (bool, error)

	Now        admin.Status      // The current status.
	List       journal.EventList // The events.
	Samples    journal.History   // The recent history.
	Periods    journal.Day       // The latest day's history.
	Clients    []proxy.Connection
	NotServed  []refused.Entry
	Blocks     []admin.Block
	OtherEdges []maintenance.EdgeKick // What the other edges report when a group is kicked.
	NotReady   string                 // Why the process is not ready, or "".
	Refusal    error                  // The error that Reload and Upgrade return.

	Unsaved  string               // Why commands are not saved.
	Emptied  []string             // The upstreams that any drain leaves without an endpoint.
	Progress maintenance.Progress // The progress of any drain.

	Forecasts []maintenance.EdgeForecast // What each edge, this one first, reports for each endpoint in the dry run of a drain.

	Elsewhere []DevicePart // What the other edges contribute to any search for a device.

	Reconnects reconnect.Tracker // It has its own locks.
	Devices    device.History    // It has its own locks.

	mu    sync.Mutex
	calls []string
}

// Locked calls f while no request reads the scene.
func (s *Scene) Locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// Calls returns what the process was told to do.
func (s *Scene) Calls() []string {
	return getLocked(s, func() []string { return slices.Clone(s.calls) })
}

// Upgraded sets the report of the latest upgrade.
func (s *Scene) Upgraded(r upgrade.Report) {
	r.At = time.Now()
	s.Locked(func() { s.Now.Upgrade = &r })
}

// Change changes the endpoints with this address, and recomputes their State.
func (s *Scene) Change(address string, change func(*admin.Endpoint)) {
	s.Locked(func() {
		for _, u := range s.Now.Upstreams {
			for i := range u.Endpoints {
				if u.Endpoints[i].Address == address {
					change(&u.Endpoints[i])
					u.Endpoints[i].Decide()
				}
			}
		}
	})
}

// Happened adds an event. Attributes are names and values in turn.
func (s *Scene) Happened(level, text string, attributes ...string) {
	s.Locked(func() {
		s.List.Last++
		e := journal.Event{ID: s.List.Last, FirstID: s.List.Last, Time: time.Now(), FirstTime: time.Now(), Count: 1, Level: level, Text: text}
		for i := 0; i+1 < len(attributes); i += 2 {
			e.Attributes = append(e.Attributes, journal.Attribute{Name: attributes[i], Value: attributes[i+1]})
		}
		s.List.Events = append(s.List.Events, e)
	})
}

func getLocked[T any](s *Scene, f func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return f()
}
