package edge

import (
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/upgrade/container"
)

// MustWaitError is returned by [Edge.Start] if a process in another container serves in the place of this one. The caller waits, and then
// starts a new edge.
type MustWaitError struct{ *container.Waiter }

func (*MustWaitError) Error() string { return "another container serves" }

// Successors returns the containers that wait to replace this one. It is nil without [Options].InContainer.
func (e *Edge) Successors() *container.Registry { return e.successors }

// containerIdentity returns what another container must have in common with this one to replace it.
//
// The identity omits the admin address, and has the gossip address only for an agent without listeners. Otherwise an edge and an
// agent that both use the default ports could replace each other, instead of failing with an address in use.
func containerIdentity(c *configs.Config, configFile string) container.Identity {
	var addresses []string
	for _, l := range c.Listeners {
		addresses = append(addresses, l.Bind...)
	}
	if len(addresses) == 0 && c.Gossip != nil {
		addresses = append(addresses, c.Gossip.Bind)
	}
	addresses = slices.DeleteFunc(addresses, hasPortZero)
	slices.Sort(addresses)
	return container.Identity{StateFile: c.ContainerStatePath(configFile), Addresses: addresses}
}
