package edge

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/exhook/hook"
)

// Load reads and checks a file as configs.Load does, and also checks the names of hooks.
func Load(file string) (*configs.Config, configs.Problems) {
	return configs.Load(file, checkHooks)
}

// load reads the configuration, at the start and for every reload.
func (e *Edge) load() (*configs.Config, configs.Problems) {
	if e.options.Load != nil {
		return e.options.Load()
	}
	return configs.LoadWith(e.files, e.options.ConfigFile, checkHooks)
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
