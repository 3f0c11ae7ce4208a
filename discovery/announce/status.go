package announce

import (
	"cmp"
	"encoding/json"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Status is the response of /api/v1/announcements.
type Status struct {
	Announcements []EndpointStatus `json:"announcements"`
	Docker        *EngineStatus    `json:"docker"` // Nil if Docker discovery is off.
}

// EndpointStatus describes an endpoint of this host, whether or not it is announced.
type EndpointStatus struct {
	Service   string `json:"service"`
	Address   string `json:"address"`        // The address that edges connect to.
	Node      string `json:"node,omitempty"` // The EMQX node, if the configuration file names one.
	Weight    uint32 `json:"weight"`
	Container string `json:"container,omitempty"` // The container whose labels define the endpoint, if any.

	// State is the announced health: "up", "draining" or "down". An unannounced endpoint is "waiting" for its first successful check, or
	// "refused" by the Announcer because it is invalid, a duplicate or over the limit.
	State  string `json:"state"`
	Reason string `json:"reason"` // Why it is not up. If it is up: the latest check's error, or a hint about the address.
}

// EngineStatus describes the connection to the Docker Engine, and the containers with mqedge.* labels.
type EngineStatus struct {
	Socket     string            `json:"socket"`
	Connected  bool              `json:"connected"`
	Error      string            `json:"error"` // Why it is not connected.
	Containers []ContainerStatus `json:"containers"`
}

// ContainerStatus describes a container with mqedge.* labels.
type ContainerStatus struct {
	Name      string   `json:"name"`
	Announced int      `json:"offers"`   // The number of announced endpoints.
	Reason    string   `json:"reason"`   // Why it has no endpoints, or is impaired (paused, unhealthy or starting).
	Wrong     bool     `json:"wrong"`    // It is misconfigured, or one of its endpoints was refused.
	Warnings  []string `json:"warnings"` // For example about unknown labels.
}

// State returns "announced", "wrong" or "waiting".
func (c ContainerStatus) State() string {
	switch {
	case c.Announced > 0:
		return "announced"
	case c.Wrong:
		return "wrong"
	}
	return "waiting"
}

// Status returns the current state of all endpoints and containers.
func (a *Announcer) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out Status
	announced, refused := make(map[string]int), make(map[string]bool) // Keyed by runOf, which identifies one start of a container.
	for _, e := range a.entries {
		s := EndpointStatus{Service: e.Service, Address: a.resolvedKey(e).addr, Node: e.Facts[FactNode], Weight: e.Weight, Container: e.container}
		s.State, s.Reason = e.stateAndReason()
		out.Announcements = append(out.Announcements, s)
		if e.refusal != "" {
			refused[e.runID] = true
		}
		if e.health.isPublished() {
			announced[e.runID]++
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

// stateAndReason returns the State and Reason of the entry's [EndpointStatus]. Announcer.mu is held.
func (e *entry) stateAndReason() (state, reason string) {
	switch {
	case e.refusal != "" && e.note != "":
		return "refused", e.refusal + "; " + e.note
	case e.refusal != "":
		return "refused", e.refusal
	case !e.health.isPublished() && e.checkError == "":
		return "waiting", "its first health check has not finished yet"
	case !e.health.isPublished():
		return "waiting", "its health check has not succeeded yet: " + e.checkError
	case e.docker.impairment != "":
		return e.announcement().Health.String(), e.docker.reason
	case e.health.current() == gossip.Up:
		return "up", cmp.Or(e.checkError, e.note)
	case e.health.current() == gossip.Down && e.checkError == "":
		return "down", "its health check has not succeeded often enough in a row yet"
	}
	return e.health.current().String(), e.checkError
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
