package announce

import (
	"cmp"

	"github.com/mqedge/mqedge/discovery/docker"
)

// maxContainerName is how many characters of a container's name are announced.
const maxContainerName = 64

// containerEntry returns the entry for an endpoint of a container. a.mu is held.
func (a *Announcer) containerEntry(c docker.Container, found docker.Endpoint) *entry {
	defaults := a.config.Defaults
	name := []rune(c.Name)
	facts := map[string]string{FactContainer: string(name[:min(len(name), maxContainerName)])}
	if found.SendProxy != "" {
		facts[FactSendProxy] = found.SendProxy
	}
	if found.Name != "" {
		facts[FactName] = found.Name
	}
	if c.EMQXName != "" {
		facts[factEMQXName] = c.EMQXName
	}
	interval := cmp.Or(found.Check.Interval, defaults.Check.Interval)
	state := containerState{phase: c.Phase, impairment: c.Impairment, reason: c.Reason}
	return &entry{
		container: c.Name, runID: runOf(c), note: found.Note, docker: state,
		Service: found.Service, Addr: found.Addr, Weight: cmp.Or(uint32(found.Weight), defaults.Weight), Tags: found.Tags, Facts: facts,
		Check: Check{
			Type: found.Check.Type, Addr: found.Check.Addr, Path: found.Check.Path,
			Interval: interval, Timeout: cmp.Or(found.Check.Timeout, min(defaults.Check.Timeout, interval)),
			Rise: cmp.Or(found.Check.Rise, defaults.Check.Rise), Fall: cmp.Or(found.Check.Fall, defaults.Check.Fall),
		},
	}
}

// runOf identifies one run of a container. A restart begins a new run, which has to pass its health check again.
func runOf(c docker.Container) string { return c.ID + " " + c.Run }
