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
// The admin address does not count, and the gossip address only for an agent. An edge and an agent whose files both have the default ports
// must fail with an address in use, and not replace each other.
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
