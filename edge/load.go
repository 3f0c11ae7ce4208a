package edge

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/accesslog"
)

// Load reads and checks a file as configs.Load does, and also applies the rules of the components that [checks] lists.
func Load(file string) (*configs.Config, configs.Problems) {
	return configs.Load(file, checks()...)
}

// load reads the configuration, at the start and for every reload.
func (e *Edge) load() (*configs.Config, configs.Problems) {
	if e.options.Load != nil {
		return e.options.Load()
	}
	return configs.LoadWith(e.files, e.pathChecks, e.options.ConfigFile, checks()...)
}

// checks returns the rules that belong to components. mqedge check, the start and every reload apply the same list.
func checks() []configs.Check { return []configs.Check{checkAccessLog, checkHooks, checkGossip} }

// checkAccessLog finds a format that the access log cannot compile.
func checkAccessLog(c *configs.Config, r configs.Reporter) {
	if _, err := accesslog.Compile(c.AccessLog.Format); err != nil {
		r.Errorf("access_log.format", "%v", err)
	}
}

// checkHooks finds hooks that EMQX does not have, and topic filters that match nothing.
func checkHooks(c *configs.Config, r configs.Reporter) {
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		x := c.Upstreams[name].ExHook
		if x == nil {
			continue
		}
		for _, p := range hook.CheckSpecs(hookSpecs(x)) {
			if x.Hooks[p.Spec].Name == "" {
				continue // Package configs reports a missing name.
			}
			at := fmt.Sprintf("%s.exhook.hooks[%d]", configs.Path("upstreams", name), p.Spec)
			if p.Topic >= 0 {
				at += fmt.Sprintf(".topics[%d]", p.Topic)
			}
			r.Errorf(at, "%s", p.Text)
		}
	}
}

// checkGossip asks gossip for the mistakes that the file alone shows. Gossip would otherwise find them only when the node is opened, and so
// after mqedge check has approved the file.
func checkGossip(c *configs.Config, r configs.Reporter) {
	g := c.Gossip
	if g == nil || r.Failed("gossip.allow") {
		return
	}
	o := gossip.Options{Bind: g.Bind, Advertise: g.Advertise, Allow: g.Allow}
	if mistake := o.CheckAddress(); mistake != nil && !r.Failed("gossip.bind", "gossip.advertise") {
		r.Errorf(mistake.Key, "%s", mistake.Message)
	}
	if err := gossip.CheckAnnouncementCount(len(g.Announce)); err != nil {
		r.Errorf("gossip.announce", "%v: remove some of them, or let another agent announce them", err)
		return
	}
	for i, a := range g.Announce {
		at := fmt.Sprintf("gossip.announce[%d]", i)
		if err := o.CheckAnnouncement(announcedEndpoint(a).Announcement); err != nil && !r.Failed(at) {
			r.Errorf(at, "%v", err)
		}
	}
}
