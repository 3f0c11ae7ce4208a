package docker

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Survey is a snapshot of a Docker Engine's containers, for mqedge doctor.
type Survey struct {
	Containers []Surveyed                // The containers with mqedge.* labels or an EMQX image, sorted by name.
	Names      map[string]string         // The names of all containers, by id.
	Publishers map[netip.AddrPort]string // The name of the container behind each published port.

	IsolatedHostNetwork bool // The Engine is rootless, and --network host is not the network of the host.
}

// Surveyed is a container with details for finding out why it does not work.
type Surveyed struct {
	Container
	Labelled bool   // It has mqedge.* labels. Other containers are not announced.
	Ports    []Port // The host ports that it needs while it runs.
	Joined   string // The name of the container whose network it shares, if any.
	Node     string // Its EMQX node name, if it runs EMQX.
	Running  bool   // It runs or is about to start.
	Failing  bool   // It could not start, exited with an error, or keeps restarting.
}

// stableRunTime is how long a container has to run before earlier restarts are ignored.
const stableRunTime = time.Minute

// Inspect collects the state of an Engine once.
func Inspect(ctx context.Context, o Options) (Survey, error) {
	agent, err := New(o)
	if err != nil {
		return Survey{}, err
	}
	defer agent.engine.close()
	if err := agent.engine.negotiate(ctx); err != nil {
		return Survey{}, err
	}
	stream, err := agent.engine.events(ctx) // Only tests the permission: a Docker socket proxy may forbid /events.
	if err != nil {
		return Survey{}, err
	}
	stream.close()
	list, err := agent.engine.list(ctx)
	if err != nil {
		return Survey{}, err
	}
	survey := Survey{Names: make(map[string]string), Publishers: make(map[netip.AddrPort]string)}
	survey.IsolatedHostNetwork = agent.engine.readIsolation(ctx).hostNetwork
	for _, entry := range list {
		survey.Names[entry.ID] = entry.name()
		for _, p := range entry.Ports {
			if p.PublicPort != 0 {
				ip, _ := netip.ParseAddr(p.IP) // "" is every address
				survey.Publishers[portAt(ip, p.PublicPort, Published).At] = entry.name()
			}
		}
		if !entry.isRelevant() || len(survey.Containers) == maxContainers {
			continue
		}
		result := agent.inspect(ctx, entry.ID)
		switch {
		case errors.Is(result.err, errNotFound):
			continue // The container was just removed.
		case affectsOneRequest(result.err):
			result.details = details{ID: entry.ID}
		case result.err != nil:
			return Survey{}, result.err
		}
		const noEarlierPhase Phase = ""
		phase := result.details.phase(noEarlierPhase, time.Now())
		known := &knownContainer{details: result.details, networkOwner: result.networkOwner, phase: phase}
		if result.err != nil {
			known.inspectError = result.err.Error()
		}
		survey.Containers = append(survey.Containers, known.surveyed(entry, hostAddress{override: o.Host}, time.Now()))
	}
	slices.SortFunc(survey.Containers, func(a, b Surveyed) int { return strings.Compare(a.Name, b.Name) })
	return survey, nil
}

// isRelevant reports whether the container has labels of mqedge or an image of EMQX.
func (l listEntry) isRelevant() bool {
	name, _ := imageName(l.Image)
	return labelled(l.Labels) || slices.Contains(emqxImages, name)
}

func (l listEntry) name() string {
	for _, n := range l.Names {
		if n = strings.TrimPrefix(n, "/"); !strings.Contains(n, "/") { // Names with a slash are aliases in linked containers.
			return sanitize(n)
		}
	}
	return l.ID[:min(len(l.ID), 12)]
}

func (k *knownContainer) surveyed(entry listEntry, host hostAddress, now time.Time) Surveyed {
	d := k.details
	out := Surveyed{Labelled: labelled(entry.Labels), Ports: k.ports(), Running: d.State.Running, Failing: d.isFailing(now)}
	if out.Labelled {
		out.Container = k.container(entry.ID, host)
	} else {
		out.Container = Container{ID: entry.ID, Name: entry.name(), Run: d.State.StartedAt, OnHost: k.onHost()}
	}
	if d.isEMQX() {
		out.Node = d.nodeName()
	}
	if k.networkOwner != nil {
		out.Joined = sanitize(strings.TrimPrefix(k.networkOwner.Name, "/"))
	}
	return out
}

// isFailing returns the value of [Surveyed].Failing. A container in a crash loop runs briefly between restarts, so a running container
// counts as failing if it was restarted recently.
func (d details) isFailing(now time.Time) bool {
	const signalled = 128 // Greater exit codes mean that a signal ended the container, as with docker stop.
	switch {
	case d.State.Restarting:
		return true
	case d.State.Running:
		began, err := time.Parse(time.RFC3339Nano, d.State.StartedAt)
		return err == nil && d.RestartCount > 0 && now.Sub(began) < stableRunTime
	}
	return d.State.Error != "" || d.State.ExitCode > 0 && d.State.ExitCode < signalled
}
