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

// Engine is the state of a container engine.
type Engine struct {
	docker.Survey
	Err error // why it could not be read
}

// inspectEngine reads the state of the Engine in gossip.docker. Without this section, endpoints may still be in containers: if some are on
// this host, the default Engine is tried.
func (h *Host) inspectEngine(ctx context.Context, c *configs.Config, n needs) {
	local := n.local(h)
	section := configs.DefaultDocker()
	configured := c != nil && c.Gossip != nil && c.Gossip.Docker != nil
	if configured {
		section = *c.Gossip.Docker
	} else if len(local) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	survey, err := docker.Inspect(ctx, docker.Options{Socket: section.Socket})
	if err != nil && !configured { // Most such hosts have no Docker, or not for this user.
		h.EngineTimedOut = errors.Is(err, context.DeadlineExceeded)
		return
	}
	if !configured && len(n.announced) == 0 { // other containers are irrelevant
		survey.Containers = slices.DeleteFunc(survey.Containers, func(c docker.Surveyed) bool { return !needsOneOf(c, local) })
	}
	for i, c := range survey.Containers {
		if !configured { // their labels are not used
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

// containers checks the containers with labels.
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
	f := Finding{Severity: Warning, What: "some containers have mqedge labels, but cannot be announced", Why: "To change a label, recreate the container."}
	meaningless := Finding{Severity: Note, What: "some containers have mqedge labels that have no effect"}
	for _, c := range s.host.Engine.Containers {
		if c.Wrong {
			f.Details = append(f.Details, c.Name+": "+c.Reason)
		}
		for _, w := range c.Warnings {
			meaningless.Details = append(meaningless.Details, c.Name+": "+w)
		}
	}
	var out []Finding
	for _, f := range []Finding{f, meaningless, rootlessHostNetwork(s.host.Engine.Survey)} {
		if len(f.Details) > 0 {
			out = append(out, f)
		}
	}
	return out
}

// rootlessHostNetwork finds containers that use the host network of a rootless Engine, which is not that of the host.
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

// surveyed returns the containers that need ports of this host. A container without labels that does not run needs none.
func (h *Host) surveyed() []docker.Surveyed {
	if h.Engine == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Engine.Containers), func(c docker.Surveyed) bool {
		return h.Engine.IsolatedHostNetwork && c.OnHost || !c.Labelled && !c.Running
	})
}

// containerServers returns the ports of this host that containers certainly need.
func (h *Host) containerServers() []server {
	var out []server
	for _, c := range h.surveyed() {
		for _, p := range c.Ports {
			if !p.Default {
				out = append(out, server{int(p.At.Port()), "container " + c.Name, true})
			}
		}
	}
	return out
}
