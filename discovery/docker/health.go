package docker

import (
	"slices"
	"time"
)

// Impairment is a bad state of a container that runs, or "". Its values are sent to other members.
type Impairment string

// Starting does not prove that a container is booting. After a restart of the Docker Engine, even one that has served for weeks is
// "starting" until its next HEALTHCHECK. [Phase] tells the two cases apart.
const (
	Starting  Impairment = "starting"
	Unhealthy Impairment = "unhealthy"
	Paused    Impairment = "paused"
)

// Phase says whether a container has been healthy since it was started. Until then it must get no clients, because a booting EMQX can accept
// any password. Do not change the values, because an upgrade passes them to the next process.
type Phase string

// A container without a HEALTHCHECK is Booted as soon as it runs.
const (
	Booting   Phase = "booting"   // It has not been healthy, and has no endpoints.
	Uncertain Phase = "uncertain" // It was found unhealthy or paused, but may have been healthy earlier and have clients.
	Booted    Phase = "booted"
)

// maxBootTime is the age at which a container is assumed to have booted if no agent has watched its start. The start period of its
// HEALTHCHECK is added.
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
	return sanitize(h.Log[len(h.Log)-1].Output)
}

// phase returns the phase of an inspected container. known is its earlier phase in this run, or "" if no agent has watched it.
func (d details) phase(known Phase, now time.Time) Phase {
	switch {
	case !d.isRunning():
		return Booting
	case d.State.Health.impairment() == "", d.loggedSuccess(): // It is or was healthy, or has no HEALTHCHECK.
		return Booted
	case known == Booting, known == Booted: // An agent has established the phase, so no guess from the container's age is needed.
		return known
	case d.hadTimeToBoot(now): // From here on, known is "" or Uncertain.
		return Booted
	case known == "" && d.impairment() == Starting: // It has only recently started.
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
	case firstInspection, before.endReason != "", before.details.State.StartedAt != d.State.StartedAt:
		return Booting
	}
	return before.phase
}
