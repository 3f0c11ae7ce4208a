package endpoints

import (
	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/kubernetes"
)

// previousReleaseHandover has the keys under which commit 021041bf passes on the reports of three sources. Without them, an upgrade from
// that commit would begin with no discovered endpoints, and refuse clients until a source reports. They are never written, because that
// commit also reads [Handover].Reports.
//
// Delete this file and the JSON tags of [kubernetes.Pod] once 021041bf is no longer the previous release.
type previousReleaseHandover struct {
	DNS     []balancer.Endpoint `json:"dns,omitempty"`
	DNSName string              `json:"dns_name,omitempty"`
	Gossip  []balancer.Endpoint `json:"gossip,omitempty"`
	Service string              `json:"gossip_service,omitempty"`
	Unready []balancer.Endpoint `json:"unready,omitempty"` // Gossip's endpoints that are not ready.
	Pods    []kubernetes.Pod    `json:"pods,omitempty"`
}

func (h previousReleaseHandover) previousReleaseReports() map[string]discovery.Report {
	return map[string]discovery.Report{
		"dns":        {Query: h.DNSName, Ready: h.DNS},
		"gossip":     {Query: h.Service, Ready: h.Gossip, Unready: h.Unready},
		"kubernetes": kubernetes.ReportOf(h.Pods),
	}
}
