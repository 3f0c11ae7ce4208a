package announce

import (
	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// Handover is passed to the next process in an upgrade, so that endpoints stay announced until that process has checked them. That
// process may be another version, so the JSON must stay compatible.
type Handover struct {
	Endpoints  []HandedEndpoint   `json:"offers,omitempty"`
	Containers []docker.Container `json:"containers,omitempty"` // The latest list from Docker.
}

// HandedEndpoint is an announced endpoint.
type HandedEndpoint struct {
	Service string        `json:"service"`
	Address string        `json:"address"`
	Health  gossip.Health `json:"health"`
	Run     string        `json:"run,omitempty"` // Identifies one start of its container; see runOf.
}

// Handover returns the state for the next process.
func (a *Announcer) Handover() Handover {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := Handover{Containers: a.containers}
	for _, e := range a.entries {
		if e.health.isPublished() {
			h.Endpoints = append(h.Endpoints, HandedEndpoint{Service: e.Service, Address: e.Addr, Health: e.health.current(), Run: e.runID})
		}
	}
	return h
}

// entries returns the previous process's endpoints, with just the fields that [Announcer.carryOverHealth] needs.
func (h Handover) entries() []*entry {
	var out []*entry
	for _, one := range h.Endpoints {
		out = append(out, &entry{
			Service: one.Service, Addr: one.Address,
			runID: one.Run, health: announcedAs(one.Health),
		})
	}
	return out
}
