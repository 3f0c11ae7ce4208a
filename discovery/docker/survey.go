package docker

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Survey is the state of an Engine at one moment.
type Survey struct {
	Containers []Surveyed                // with labels of mqedge or an image of EMQX, by name
	Names      map[string]string         // of all containers, by id
	Publishers map[netip.AddrPort]string // names of the containers behind published ports

	IsolatedHostNetwork bool // The Engine is rootless, and --network host is not the network of the host.
}

// Surveyed is a container with details for finding out why it does not work.
type Surveyed struct {
	Container
	Labelled bool   // it has labels of mqedge; others are not announced
	Ports    []Port // of the host, which it needs when it runs
	Joined   string // the name of the container whose network it uses, if any
	Node     string // its name as an EMQX node, if it is one
	Running  bool   // it runs or is about to start
	Failing  bool   // the Engine could not start it, or it keeps ending
}

// restartMemory is how long a container has to run before earlier restarts are ignored.
const restartMemory = time.Minute

// Inspect collects the state of an Engine once.
func Inspect(ctx context.Context, o Options) (Survey, error) {
	a, err := New(o)
	if err != nil {
		return Survey{}, err
	}
	defer a.engine.close()
	if err := a.engine.negotiate(ctx); err != nil {
		return Survey{}, err
	}
	stream, err := a.engine.events(ctx) // a proxy may refuse it
	if err != nil {
		return Survey{}, err
	}
	stream.close()
	list, err := a.engine.list(ctx)
	if err != nil {
		return Survey{}, err
	}
	s := Survey{Names: make(map[string]string), Publishers: make(map[netip.AddrPort]string)}
	s.IsolatedHostNetwork = a.engine.readIsolation(ctx).hostNetwork
	for _, l := range list {
		s.Names[l.ID] = l.name()
		for _, p := range l.Ports {
			if p.PublicPort != 0 {
				ip, _ := netip.ParseAddr(p.IP) // "" is every address
				s.Publishers[portAt(ip, p.PublicPort, Published).At] = l.name()
			}
		}
		if !l.isRelevant() || len(s.Containers) == maxContainers {
			continue
		}
		r := a.inspect(ctx, l.ID)
		switch {
		case errors.Is(r.err, errNotFound):
			continue // it has just gone
		case isAnswer(r.err):
			r.details = details{ID: l.ID}
		case r.err != nil:
			return Survey{}, r.err
		}
		k := &inspected{details: r.details, target: r.target, phase: r.details.phase("", time.Now())}
		if r.err != nil {
			k.failed = r.err.Error()
		}
		s.Containers = append(s.Containers, k.surveyed(l, hostAddress{override: o.Host}, time.Now()))
	}
	slices.SortFunc(s.Containers, func(a, b Surveyed) int { return strings.Compare(a.Name, b.Name) })
	return s, nil
}

// isRelevant reports whether the container has labels of mqedge or an image of EMQX.
func (l listed) isRelevant() bool {
	name, _ := imageName(l.Image)
	return labelled(l.Labels) || slices.Contains(emqxImages, name)
}

func (l listed) name() string {
	for _, n := range l.Names {
		if n = strings.TrimPrefix(n, "/"); !strings.Contains(n, "/") { // the others are aliases in linked containers
			return clean(n)
		}
	}
	return l.ID[:min(len(l.ID), 12)]
}

func (k *inspected) surveyed(l listed, own hostAddress, now time.Time) Surveyed {
	d := k.details
	out := Surveyed{Labelled: labelled(l.Labels), Ports: k.ports(), Running: d.State.Running, Failing: d.fails(now)}
	if out.Labelled {
		out.Container = k.container(l.ID, own)
	} else {
		out.Container = Container{ID: l.ID, Name: l.name(), Run: d.State.StartedAt, OnHost: k.onHost()}
	}
	if d.isEMQX() {
		out.Node = d.node()
	}
	if k.target != nil {
		out.Joined = clean(strings.TrimPrefix(k.target.Name, "/"))
	}
	return out
}

// fails reports whether the container does not work. One that keeps restarting runs for moments.
func (d details) fails(now time.Time) bool {
	const signalled = 128 // greater exit codes mean that a signal ended it, as docker stop does
	switch {
	case d.State.Restarting:
		return true
	case d.State.Running:
		began, err := time.Parse(time.RFC3339Nano, d.State.StartedAt)
		return err == nil && d.RestartCount > 0 && now.Sub(began) < restartMemory
	}
	return d.State.Error != "" || d.State.ExitCode > 0 && d.State.ExitCode < signalled
}
