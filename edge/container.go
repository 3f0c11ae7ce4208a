package edge

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/statedir"
	"github.com/mqedge/mqedge/edge/upgrade/container"
)

// MustWaitError is returned by [Edge.Start] if a process in another container serves in the place of this one. The caller waits, and then
// starts a new edge.
type MustWaitError struct{ *container.Waiter }

func (*MustWaitError) Error() string { return "another container serves" }

// Successors returns the containers that wait to replace this one. It is nil without [Options].InContainer.
func (e *Edge) Successors() *container.Registry { return e.successors }

// containerIdentity returns what another container must have in common with this one to replace it. The path of its state file does not
// depend on which directories are writable or which names are taken, because the two containers must agree on it.
func containerIdentity(c *configs.Config, configFile string) container.Identity {
	id := container.Identity{StateFile: c.ExplicitStateFile(), Addresses: servedAddresses(c)}
	if dir := cmp.Or(configs.StateDirectory(), configs.ImageStateDirectory()); id.StateFile == "" && dir != "" {
		id.StateFile = filepath.Join(dir, filepath.Base(cmp.Or(configFile, "mqedge"))+statedir.CommandsSuffix)
		if c.Gossip != nil {
			id.FormerName = statedir.FormerCommands
		}
	}
	return id
}

// servedAddresses returns the sorted addresses that tell this edge or agent from others.
//
// They omit the admin address, and have the gossip address only for an agent without listeners. Otherwise an edge and an
// agent that both use the default ports could replace each other, instead of failing with an address in use.
func servedAddresses(c *configs.Config) (addresses []string) {
	for _, l := range c.Listeners {
		addresses = append(addresses, l.Bind...)
	}
	if len(addresses) == 0 && c.Gossip != nil {
		addresses = append(addresses, c.Gossip.Bind)
	}
	addresses = slices.DeleteFunc(addresses, hasPortZero)
	slices.Sort(addresses)
	return addresses
}
