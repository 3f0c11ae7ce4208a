package announce

import (
	"maps"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// A running container is impaired if Docker reports it as paused, unhealthy or starting. If it has booted, its endpoints should keep their
// clients, but get new ones only as a last resort. An endpoint that would be up is announced as down, so that it loses against another
// member that announces the same address as up, whatever their names are. If it is the announcement that counts, edges read the real state
// from these facts (key/value properties of an announcement); see [Interpret].
const (
	factImpairment = "container_state" // A [docker.Impairment].
	factCheck      = "check"           // It is "up" if the agent's own check passes.
)

// containerState is what Docker says of an entry's container. It is empty for an endpoint from the file.
type containerState struct {
	phase      docker.Phase
	impairment docker.Impairment
	reason     string // For operators. It is not announced, because it may quote the output of a HEALTHCHECK.
}

// announcement returns what to announce for an entry. Announcer.mu is held.
func (e *entry) announcement() gossip.Announcement {
	out := e.Announcement
	out.Health = e.health.current()
	if e.docker.impairment == "" {
		return out
	}
	out.Facts = maps.Clone(out.Facts)
	out.Facts[factImpairment] = string(e.docker.impairment)
	switch {
	case e.docker.phase == docker.Uncertain:
		// EMQX may still be booting, so it must get no new clients, even as a last resort. Unlike an operator's drain, gossip.Draining
		// leaves the connected clients where they are.
		out.Health = gossip.Draining
	case out.Health == gossip.Up:
		out.Health = gossip.Down
		out.Facts[factCheck] = gossip.Up.String()
	}
	return out
}

// setContainerState records what Docker says now. Announcer.mu is held.
//
// Normally an endpoint is not announced until it has passed a health check, which a paused container cannot do. But the container may have
// clients from before this process started, and edges move the clients of an endpoint that is no longer announced. So an impaired
// container's endpoint is announced at once, as gossip.Draining: it keeps its clients and gets no new ones.
func (e *entry) setContainerState(s containerState) {
	e.docker = s
	canBeAnnounced := e.refusal == "" // It is valid, no duplicate, and within gossip's limits.
	awaitsFirstSuccess := canBeAnnounced && !e.health.announced
	if awaitsFirstSuccess && s.impairment != "" {
		e.health = announcedAs(gossip.Draining)
	}
}

// Interpret fills in a received endpoint's name, EMQX node and impairment from its facts. If the endpoint was announced as down only
// because of the impairment, its health is set back to up.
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
