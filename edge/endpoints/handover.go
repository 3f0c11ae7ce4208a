package endpoints

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/kubernetes"
)

// Handover is the state of a [discovery.Inventory] in the format of an upgrade.
type Handover struct {
	// The sources dns, gossip and kubernetes must keep these keys, which older versions use.
	DNS     []balancer.Endpoint `json:"dns,omitempty"`
	DNSName string              `json:"dns_name,omitempty"`
	Gossip  []balancer.Endpoint `json:"gossip,omitempty"`
	Service string              `json:"gossip_service,omitempty"`
	Unready []balancer.Endpoint `json:"unready,omitempty"` // Gossip's endpoints that are not ready.
	Pods    []kubernetes.Pod    `json:"pods,omitempty"`
	Changed time.Time           `json:"endpoints_changed,omitzero"`

	// Others has the report of every other source, so that a new source needs no code here.
	Others map[string]discovery.Report `json:"source_reports,omitempty"`
}

// HandoverOf returns what an inventory passes to the next process.
func HandoverOf(inventory *discovery.Inventory) Handover {
	state := inventory.State()
	h := Handover{Changed: state.Changed, Others: make(map[string]discovery.Report)}
	for name, r := range state.Reports {
		switch name {
		case "dns":
			h.DNSName, h.DNS = r.Query, r.Ready
		case "gossip":
			h.Service, h.Gossip, h.Unready = r.Query, r.Ready, r.Unready
		case "kubernetes":
			h.Pods = kubernetes.PodsIn(r)
		default:
			h.Others[name] = r
		}
	}
	return h
}

// State returns the state with which the inventory of the next process begins.
func (h Handover) State() discovery.State {
	reports := map[string]discovery.Report{
		"dns":        {Query: h.DNSName, Ready: h.DNS},
		"gossip":     {Query: h.Service, Ready: h.Gossip, Unready: h.Unready},
		"kubernetes": kubernetes.ReportOf(h.Pods),
	}
	maps.Copy(reports, h.Others)
	return discovery.State{Reports: reports, Changed: h.Changed}
}
