package endpoints

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/discovery"
)

// Handover is the state of a [discovery.Inventory] in the format of an upgrade.
type Handover struct {
	Reports map[string]discovery.Report `json:"source_reports,omitempty"` // By the name of the source.
	Changed time.Time                   `json:"endpoints_changed,omitzero"`
	previousReleaseHandover
}

// HandoverOf returns what an inventory passes to the next process.
func HandoverOf(inventory *discovery.Inventory) Handover {
	state := inventory.State()
	return Handover{Reports: state.Reports, Changed: state.Changed}
}

// State returns the state with which the inventory of the next process begins.
func (h Handover) State() discovery.State {
	reports := h.previousReleaseReports()
	maps.Copy(reports, h.Reports)
	return discovery.State{Reports: reports, Changed: h.Changed}
}
