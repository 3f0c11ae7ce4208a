package announce

import (
	"cmp"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// maxContainerName is how many characters of a container's name are announced.
const maxContainerName = 64

// ofContainer returns the entry for an endpoint of a container. a.mu is held.
func (a *Announcer) ofContainer(c docker.Container, o docker.Endpoint) *entry {
	defaults := a.config.Defaults
	name := []rune(c.Name)
	facts := map[string]string{FactContainer: string(name[:min(len(name), maxContainerName)])}
	if o.SendProxy != "" {
		facts[FactSendProxy] = o.SendProxy
	}
	if o.Name != "" {
		facts[FactName] = o.Name
	}
	if c.EMQXName != "" {
		facts[factEMQXName] = c.EMQXName
	}
	interval := cmp.Or(o.Check.Interval, defaults.Check.Interval)
	state := containerState{phase: c.Phase, impairment: c.Impairment, reason: c.Reason}
	return &entry{container: c.Name, run: runOf(c), note: o.Note, docker: state, Endpoint: Endpoint{
		Announcement: gossip.Announcement{
			Service: o.Service, Addr: o.Addr, Weight: cmp.Or(uint32(o.Weight), defaults.Weight), Tags: o.Tags, Facts: facts,
		},
		Check: Check{
			Type: o.Check.Type, Addr: o.Check.Addr, Path: o.Check.Path,
			Interval: interval, Timeout: cmp.Or(o.Check.Timeout, min(defaults.Check.Timeout, interval)),
			Rise: cmp.Or(o.Check.Rise, defaults.Check.Rise), Fall: cmp.Or(o.Check.Fall, defaults.Check.Fall),
		},
	}}
}

// runOf identifies one run of a container. After a restart it has to pass its check again.
func runOf(c docker.Container) string { return c.ID + " " + c.Run }
