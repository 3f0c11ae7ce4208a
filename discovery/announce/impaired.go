package announce

import (
	"maps"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// The endpoints of an impaired container are announced as down. Older edges then keep their clients, and use them only if no other
// endpoint is announced as up. These facts tell newer edges more.
const (
	factImpairment = "container_state" // A [docker.Impairment].
	factCheck      = "check"           // It is "up" if the agent's own check passes.
)

// containerState is what Docker says of an entry's container. It is empty for an endpoint from the file.
type containerState struct {
	phase      docker.Phase
	impairment docker.Impairment
	reason     string // It is not announced, because it may quote the output of a HEALTHCHECK.
}

// announcement returns what to announce for an entry. Announcer.mu is held.
func (e *entry) announcement() gossip.Announcement {
	one := e.Announcement
	one.Health = e.health.current()
	if e.docker.impairment == "" {
		return one
	}
	one.Facts = maps.Clone(one.Facts)
	one.Facts[factImpairment] = string(e.docker.impairment)
	switch {
	case e.docker.phase == docker.Uncertain: // It keeps any clients that it has, but is not even a last resort.
		one.Health = gossip.Draining
	case one.Health == gossip.Up:
		one.Health = gossip.Down
		one.Facts[factCheck] = gossip.Up.String()
	}
	return one
}

// setContainerState records what Docker says now. An impaired container is announced without waiting for its first check, which it cannot
// pass while it is paused: it may have clients from before this process, which edges would move. Announcer.mu is held.
func (e *entry) setContainerState(s containerState) {
	e.docker = s
	awaitsCheck := e.refused == "" && !e.health.announced
	if awaitsCheck && s.impairment != "" {
		e.health = announcedAs(gossip.Draining)
	}
}

// Interpret returns an announced endpoint with its name, node and impairment, which are sent as facts. The health in the result is that of
// the agent's own check.
func Interpret(e gossip.Endpoint) gossip.Endpoint {
	e.Name, e.Node = nameOf(e.Facts), nodeOf(e)
	e.EMQXName = e.Facts[factEMQXName]
	if state := e.Facts[factImpairment]; state != "" {
		e.Impaired = "Docker reports its container as " + state
	}
	if e.Facts[factCheck] == gossip.Up.String() {
		e.Health = gossip.Up
	}
	return e
}
