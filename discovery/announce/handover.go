package announce

import (
	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// Handover is passed to the Announcer of the next process, so that it withdraws nothing before its own checks. Released versions read and
// write it as JSON.
type Handover struct {
	Endpoints  []HandedEndpoint   `json:"offers,omitempty"`
	Containers []docker.Container `json:"containers,omitempty"` // the latest from Docker
}

// HandedEndpoint is an announced endpoint.
type HandedEndpoint struct {
	Service string        `json:"service"`
	Address string        `json:"address"`
	Health  gossip.Health `json:"health"`
	Run     string        `json:"run,omitempty"` // of the container that it is in, see runOf
}

// Handover returns the state for the next process.
func (a *Announcer) Handover() Handover {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := Handover{Containers: a.containers}
	for _, e := range a.entries {
		if e.health.announced {
			h.Endpoints = append(h.Endpoints, HandedEndpoint{e.Service, e.Addr, e.health.current(), e.run})
		}
	}
	return h
}

// entries returns predecessors for resume.
func (h Handover) entries() []*entry {
	var out []*entry
	for _, one := range h.Endpoints {
		out = append(out, &entry{
			Endpoint: Endpoint{Announcement: gossip.Announcement{Service: one.Service, Addr: one.Address}},
			run:      one.Run, health: announcedAs(one.Health),
		})
	}
	return out
}
