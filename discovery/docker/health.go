package docker

import (
	"slices"
	"time"
)

// Impairment is a bad state of a container that runs, or "". Its values are sent to other members.
type Impairment string

// Docker also calls a container "starting" that has served for weeks: from a restart of the Engine until its next HEALTHCHECK.
const (
	Starting  Impairment = "starting"
	Unhealthy Impairment = "unhealthy"
	Paused    Impairment = "paused"
)

// Phase says whether a container has been healthy since it was started. Until then it must get no clients, because a booting EMQX can accept
// any password. Its values are passed to the next process. Older versions pass none.
type Phase string

// A container without a HEALTHCHECK is Booted as soon as it runs.
const (
	Booting   Phase = "booting"   // It has not been healthy, and has no endpoints.
	Uncertain Phase = "uncertain" // It may have been healthy before the agent started, so it may have clients.
	Booted    Phase = "booted"
)

// maxBootTime is the age at which a container is assumed to have booted, if no agent has watched it. Its start period is added.
const maxBootTime = 5 * time.Minute

// healthcheck is the state of a container's HEALTHCHECK. It is empty if there is none.
type healthcheck struct {
	Status string
	Log    []healthResult // The latest five, also from earlier runs.
}

type healthResult struct {
	Start    string
	ExitCode int
	Output   string
}

// impairment returns what the HEALTHCHECK alone says.
func (h healthcheck) impairment() Impairment {
	if status := Impairment(h.Status); status == Starting || status == Unhealthy {
		return status
	}
	return ""
}

func (d details) impairment() Impairment {
	if d.State.Paused {
		return Paused
	}
	return d.State.Health.impairment()
}

// explain describes an impairment of the container for operators.
func (d details) explain(i Impairment) string {
	switch i {
	case Paused:
		return "it is paused"
	case Starting:
		return "its Docker health check has not succeeded yet"
	case Unhealthy:
		if output := d.State.Health.latestOutput(); output != "" {
			return "it is unhealthy: " + output
		}
		return "it is unhealthy"
	}
	return ""
}

func (h healthcheck) latestOutput() string {
	if len(h.Log) == 0 {
		return ""
	}
	return clean(h.Log[len(h.Log)-1].Output)
}

// phase returns the phase of an inspected container. known is its earlier phase in this run, or "" if no agent has watched it.
func (d details) phase(known Phase, now time.Time) Phase {
	switch {
	case !d.runs():
		return Booting
	case d.State.Health.impairment() == "", d.loggedSuccess():
		return Booted
	case known == Booting, known == Booted:
		return known
	case d.hadTimeToBoot(now):
		return Booted
	case known == "" && d.impairment() == Starting:
		return Booting
	}
	return Uncertain
}

// loggedSuccess reports whether the Engine still has a successful HEALTHCHECK of this run.
func (d details) loggedSuccess() bool {
	started, err := time.Parse(time.RFC3339Nano, d.State.StartedAt)
	if err != nil {
		return false
	}
	return slices.ContainsFunc(d.State.Health.Log, func(r healthResult) bool {
		checked, err := time.Parse(time.RFC3339Nano, r.Start)
		return err == nil && r.ExitCode == 0 && checked.After(started)
	})
}

func (d details) hadTimeToBoot(now time.Time) bool {
	started, err := time.Parse(time.RFC3339Nano, d.State.StartedAt)
	return err == nil && now.Sub(started) > d.Config.Healthcheck.StartPeriod+maxBootTime
}

// knownPhase returns what the agent knew of a container's current run before this inspection, as [details.phase] expects it.
func (a *Agent) knownPhase(id string, d details) Phase {
	before := a.known[id]
	firstInspection := before == nil || before.details.State.StartedAt == ""
	switch {
	case firstInspection && slices.Contains(a.foundAtStart, id):
		return ""
	case firstInspection, before.ended != "", before.details.State.StartedAt != d.State.StartedAt:
		return Booting
	}
	return before.phase
}

// handedPhase returns the phase of a container from the previous agent. In older versions, only a healthy container has endpoints.
func (c Container) handedPhase() Phase {
	if c.Phase == "" && len(c.Endpoints) > 0 {
		return Booted
	}
	return c.Phase
}
