package announce

import (
	"cmp"
	"encoding/json"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Status is the answer of /api/v1/announcements.
type Status struct {
	Announcements []EndpointStatus `json:"announcements"`
	Docker        *EngineStatus    `json:"docker"` // null where containers are not looked at
}

// EndpointStatus is an endpoint that this process announces, or would.
type EndpointStatus struct {
	Service   string `json:"service"`
	Address   string `json:"address"`        // as others use it
	Node      string `json:"node,omitempty"` // as the configuration file names it
	Weight    uint32 `json:"weight"`
	Container string `json:"container,omitempty"` // whose labels say so; "" is the configuration file
	State     string `json:"state"`               // up, draining or down as announced, or "waiting", or "refused"
	Reason    string `json:"reason"`              // why it is not up, or what is to be known of it
}

// EngineStatus is the Docker Engine with the containers that have labels of ours.
type EngineStatus struct {
	Socket     string            `json:"socket"`
	Connected  bool              `json:"connected"`
	Error      string            `json:"error"` // why not
	Containers []ContainerStatus `json:"containers"`
}

// ContainerStatus is a container that has labels of ours.
type ContainerStatus struct {
	Name      string   `json:"name"`
	Announced int      `json:"offers"`   // endpoints
	Reason    string   `json:"reason"`   // why there are none, or why it is impaired
	Wrong     bool     `json:"wrong"`    // the reason is a mistake rather than a state
	Warnings  []string `json:"warnings"` // labels that mean nothing
}

// State is announced, wrong or waiting.
func (c ContainerStatus) State() string {
	switch {
	case c.Announced > 0:
		return "announced"
	case c.Wrong:
		return "wrong"
	}
	return "waiting"
}

// Status says how all announcements and containers are.
func (a *Announcer) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out Status
	announced, refused := make(map[string]int), make(map[string]bool) // by run of a container
	for _, e := range a.entries {
		s := EndpointStatus{Service: e.Service, Address: a.reached(e).addr, Node: e.Facts[FactNode], Weight: e.Weight, Container: e.container}
		s.State, s.Reason = e.state()
		out.Announcements = append(out.Announcements, s)
		if e.refused != "" {
			refused[e.run] = true
		}
		if e.health.announced {
			announced[e.run]++
		}
	}
	agent := a.config.Docker
	if agent == nil {
		return out
	}
	engine := agent.State()
	out.Docker = &EngineStatus{Socket: agent.Socket(), Connected: engine.Connected, Error: engine.Error}
	for _, c := range a.containers {
		run := runOf(c)
		out.Docker.Containers = append(out.Docker.Containers, ContainerStatus{
			Name: c.Name, Announced: announced[run], Reason: c.Reason, Wrong: c.Wrong || refused[run], Warnings: c.Warnings,
		})
	}
	return out
}

// state is that of [EndpointStatus], with the reason. Announcer.mu is held.
func (e *entry) state() (state, reason string) {
	switch {
	case e.refused != "" && e.note != "":
		return "refused", e.refused + "; " + e.note
	case e.refused != "":
		return "refused", e.refused
	case !e.health.announced && e.failure == "":
		return "waiting", "its first health check has not finished yet"
	case !e.health.announced:
		return "waiting", "its health check has not succeeded yet: " + e.failure
	case e.docker.impairment != "":
		return e.announcement().Health.String(), e.docker.reason
	case e.health.current() == gossip.Up:
		return "up", cmp.Or(e.failure, e.note)
	case e.health.current() == gossip.Down && e.failure == "":
		return "down", "its health check has not succeeded often enough in a row yet"
	}
	return e.health.current().String(), e.failure
}

// MarshalJSON implements json.Marshaler.
func (s Status) MarshalJSON() ([]byte, error) {
	type plain Status
	s.Announcements = slicesx.OrEmpty(s.Announcements)
	return json.Marshal(plain(s))
}

// MarshalJSON implements json.Marshaler.
func (e EngineStatus) MarshalJSON() ([]byte, error) {
	type plain EngineStatus
	e.Containers = slicesx.OrEmpty(e.Containers)
	return json.Marshal(plain(e))
}

// MarshalJSON implements json.Marshaler.
func (c ContainerStatus) MarshalJSON() ([]byte, error) {
	type plain ContainerStatus
	c.Warnings = slicesx.OrEmpty(c.Warnings)
	return json.Marshal(plain(c))
}
