package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/docker"
)

const engineTimeout = 10 * time.Second

// Engine is the state of the Docker Engine.
type Engine struct {
	docker.Survey
	Err error // Why the state could not be read.
}

// inspectEngine reads the state of the Docker Engine that gossip.docker names. Without gossip.docker, it tries the default Engine if any
// endpoint is on this host, because that endpoint may run in a container.
func (h *Host) inspectEngine(ctx context.Context, c *configs.Config, n needs) {
	localEndpoints := n.localEndpoints(h)
	section := configs.DefaultDocker()
	configured := c != nil && c.Gossip != nil && c.Gossip.Docker != nil
	if configured {
		section = *c.Gossip.Docker
	} else if len(localEndpoints) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	survey, err := docker.Inspect(ctx, docker.Options{Socket: section.Socket})
	if err != nil && !configured { // Most likely the host has no Docker, or this user has no access to it.
		h.EngineTimedOut = errors.Is(err, context.DeadlineExceeded)
		return
	}
	if !configured && len(n.announced) == 0 { // Only the containers behind the endpoints matter.
		survey.Containers = slices.DeleteFunc(survey.Containers, func(c docker.Surveyed) bool { return !needsOneOf(c, localEndpoints) })
	}
	for i, c := range survey.Containers {
		if !configured { // Without gossip.docker, mqedge ignores labels, so drop what was read from them.
			survey.Containers[i].Container = docker.Container{ID: c.ID, Name: c.Name, OnHost: c.OnHost}
		}
	}
	h.Engine = &Engine{Survey: survey, Err: err}
}

// needsOneOf reports whether a container needs the port of one of the endpoints.
func needsOneOf(c docker.Surveyed, endpoints []endpoint) bool {
	return slices.ContainsFunc(c.Ports, func(p docker.Port) bool {
		return slices.ContainsFunc(endpoints, func(e endpoint) bool { return e.port == int(p.At.Port()) })
	})
}

// containers checks whether the containers with mqedge labels can be announced to the edges. It runs only if Engine or
// EngineTimedOut is set.
func containers(s subject) []Finding {
	if s.host.EngineTimedOut {
		return []Finding{{
			Severity: Note, What: fmt.Sprintf("containers were not checked, because the Docker Engine did not respond within %v", engineTimeout),
			Why: "If EMQX runs in containers on this host, run doctor again when the Engine is less busy.",
		}}
	}
	if err := s.host.Engine.Err; err != nil {
		return []Finding{{
			Severity: Error, What: "no container can be announced, because the Docker Engine cannot be queried",
			Why: fmt.Sprintf("gossip.docker.socket: %v.", err),
		}}
	}
	unannounceable := Finding{
		Severity: Warning, What: "some containers have mqedge labels, but cannot be announced",
		Why: "To change a label, recreate the container.",
	}
	ineffective := Finding{Severity: Note, What: "some containers have mqedge labels that have no effect"}
	for _, c := range s.host.Engine.Containers {
		if c.Wrong {
			unannounceable.Details = append(unannounceable.Details, c.Name+": "+c.Reason)
		}
		for _, w := range c.Warnings {
			ineffective.Details = append(ineffective.Details, c.Name+": "+w)
		}
	}
	var out []Finding
	for _, f := range []Finding{unannounceable, ineffective, rootlessHostNetwork(s.host.Engine.Survey)} {
		if len(f.Details) > 0 {
			out = append(out, f)
		}
	}
	return out
}

// rootlessHostNetwork finds containers with --network host on a rootless Engine. They get the Engine's own network instead of the host's.
func rootlessHostNetwork(e docker.Survey) Finding {
	f := Finding{
		Severity: Error, What: "the Docker Engine is rootless, and --network host is not this host's network",
		Why:      "These containers are not reachable from outside the Engine's own network. Publish their ports instead.",
		Commands: []string{"docker run -p 1883:1883 …"},
	}
	for _, c := range e.Containers {
		if e.IsolatedHostNetwork && c.OnHost {
			f.Details = append(f.Details, c.Name)
		}
	}
	return f
}

// hostPortContainers returns the containers that may need ports of this host.
func (h *Host) hostPortContainers() []docker.Surveyed {
	if h.Engine == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Engine.Containers), func(c docker.Surveyed) bool {
		inRootlessNetwork := h.Engine.IsolatedHostNetwork && c.OnHost
		isStoppedAndUnlabelled := !c.Labelled && !c.Running
		return inRootlessNetwork || isStoppedAndUnlabelled
	})
}

// containerPorts returns the ports of this host that containers need. It skips default ports, which are only a guess.
func (h *Host) containerPorts() []serverPort {
	var out []serverPort
	for _, c := range h.hostPortContainers() {
		for _, p := range c.Ports {
			if !p.Default {
				out = append(out, serverPort{port: int(p.At.Port()), owner: "container " + c.Name, observed: true})
			}
		}
	}
	return out
}
