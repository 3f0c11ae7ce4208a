package edge

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/exhook/hook"
)

// Load reads and checks a file as configs.Load does, and also checks the names of hooks and the number of announcements.
func Load(file string) (*configs.Config, configs.Problems) {
	return configs.Load(file, checkHooks, checkAnnouncements)
}

// load reads the configuration, at the start and for every reload.
func (e *Edge) load() (*configs.Config, configs.Problems) {
	if e.options.Load != nil {
		return e.options.Load()
	}
	return configs.LoadWith(e.files, e.options.ConfigFile, checkHooks, checkAnnouncements)
}

// checkHooks finds hooks that EMQX does not have, and topic filters that match nothing.
func checkHooks(c *configs.Config, errorf func(path, format string, args ...any)) {
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		x := c.Upstreams[name].ExHook
		if x == nil {
			continue
		}
		for _, p := range hook.CheckSpecs(specs(x)) {
			if x.Hooks[p.Spec].Name == "" {
				continue // the format wants one
			}
			at := fmt.Sprintf("%s.exhook.hooks[%d]", configs.Path("upstreams", name), p.Spec)
			if p.Topic >= 0 {
				at += fmt.Sprintf(".topics[%d]", p.Topic)
			}
			errorf(at, "%s", p.Text)
		}
	}
}

// checkAnnouncements refuses more announcements than gossip can carry. Gossip would refuse them too, but only when the process starts, and
// so after mqedge check has approved the file.
func checkAnnouncements(c *configs.Config, errorf func(path, format string, args ...any)) {
	if c.Gossip == nil {
		return
	}
	if err := gossip.CheckAnnouncementCount(len(c.Gossip.Announce)); err != nil {
		errorf("gossip.announce", "%v: remove some of them, or let another agent announce them", err)
	}
}
