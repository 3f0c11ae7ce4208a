package edge

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/statedir"
	"github.com/mqedge/mqedge/internal/keyfile"
	"github.com/mqedge/mqedge/internal/textfile"
)

// useStateDirectory decides which files keep the commands, gossip's endpoints and the hooks across a restart.
func (p *planner) useStateDirectory() (err error) {
	next, upgrades, log := p.stateDir.Assign(stateSettings(p.g.config), p.old.state), p.upgrades, p.log
	p.g.state, err = component.Use(p.plan, component.Spec[*statedir.Assignment]{
		Name: "state directory", Settings: next,
		Stateless: "the directory passes on its id itself", // Why an upgrade passes nothing on.
		Open:      func(*statedir.Assignment) (*statedir.Assignment, error) { return next, nil },
		Configure: func(a *statedir.Assignment) {
			if paths := a.Paths(); len(paths) > 0 && (p.old.state == nil || !slices.Equal(paths, p.old.state.Paths())) {
				log.Info("keeping state across restarts", "files", paths)
			}
		},
		Run: func(ctx context.Context, a *statedir.Assignment) {
			upgrades.AwaitRelease(ctx)
			if upgrades.Released() {
				a.Save()
			}
		},
	})
	return err
}

func stateSettings(c *configs.Config) statedir.Settings {
	s := statedir.Settings{
		Explicit:  statedir.Files{Commands: c.ExplicitStateFile(), Hooks: make(map[string]string)},
		Listeners: servedAddresses(c), AcceptsDevices: c.AcceptsDevices(),
		WorthKeeping: len(c.Listeners) > 0, // An agent without listeners gets all that it needs from the other members.
	}
	if !hasPortZero(c.Admin.Bind) {
		s.Admin = c.Admin.Bind
	}
	if c.Gossip != nil {
		s.Explicit.Gossip, s.Cluster = c.Gossip.StateFile, clusterOf(c.Gossip)
	}
	for name, u := range c.Upstreams {
		if u.ExHook != nil {
			s.Explicit.Hooks[name] = u.ExHook.StateFile
		}
	}
	return s
}

// clusterOf returns a hash of the settings that decide which members this process gossips with. If they change, the remembered endpoints
// may be those of a cluster that must no longer get this edge's devices.
func clusterOf(c *configs.Gossip) string {
	keys, _ := textfile.ReadAtMost(c.KeyFile, keyfile.MaxGossipFileSize) // The gossip node reports a file that cannot be read.
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %v %q", c.Label, slices.Sorted(slices.Values(c.Join)), c.Allow, keys))
	return fmt.Sprintf("%x", sum[:8])
}
