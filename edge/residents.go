package edge

import (
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/journal"
)

// residents declares the components that live as long as the process. A test fails if a field of [Edge] is missing here.
func (e *Edge) residents() []component.Resident {
	events := func() journal.EventList { return e.journal.Events(0) }
	history := func() journal.History { return e.journal.History(0) }
	return []component.Resident{
		{Name: "events", Value: e.journal, State: component.Keep(events, e.journal.RestoreEvents, "events").Optional(), Refresh: true},
		{Name: "history", Value: e.journal, State: component.Keep(history, e.journal.RestoreHistory, "history").Optional(), Refresh: true},
		{Name: "names", Value: e.names, State: component.Keep(e.names.Known, e.names.Restore, "names").Optional()},
		{Name: "upgrades", Value: e.upgrades, State: component.Keep(e.upgrades.Counts, e.upgrades.Restore, "upgrades")},
		{Name: "inherited sockets", Value: &e.inheritedSockets, State: component.State[any]{Save: func(_ any, h *handover.State) error { return e.inheritedSockets.Save(h) }}},
		{Name: "records", Value: e.records, State: e.recordsState()},
		{Name: "maintenance", Value: e.maintenance, State: e.maintenanceState(), Resume: e.maintenance.Resume},
		{Name: "hook gate", Value: e.hookGate, State: component.Keep(e.hookGate.Resolved, e.hookGate.Restore, "hook_gate").Optional()},
		{Name: "readiness", Value: e.readiness, State: component.Keep(e.hasBeenReady, e.readiness.proven.Store, "ready").Optional()},
		{Name: "reconnects", Value: &e.reconnects, State: e.reconnectsState(), Refresh: true},
		{Name: "data path", Value: &e.path, Stateless: "it only joins the listeners and pools"},
		{Name: "cluster", Value: e.cluster, Stateless: "what it shares is in the store of records"},
		{Name: "relay", Value: e.relay, Stateless: "its connections are handed over one by one, after the state"},
		{Name: "limits", Value: e.limits, Stateless: "each process measures its own memory and files"},
		{Name: "acme answers", Value: &e.answers, Stateless: "an order that is in progress starts again, with new challenges"},
		{Name: "proxy metrics", Value: e.proxyMetrics, Stateless: "Prometheus expects the counters of a new process to start at zero"},
	}
}
