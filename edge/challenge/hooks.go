package challenge

import (
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Hooks is what an edge knows about the hooks of the EMQX nodes, from its own upstreams and by gossip.
type Hooks struct {
	// Authenticate is true if an authentication hook is known. Otherwise no node can lack one, and the challenger sends nothing by itself.
	Authenticate bool
	// Reports has the latest report of each running node, under a key that identifies the node and the hooks.
	Reports map[string]Report
}

// Report is what a node has last said about its hooks.
type Report struct {
	Missing bool      // The node has unloaded its hooks, or failed to load them.
	At      time.Time // When it did that, or else when it loaded them. It is zero if the time of the load is unknown.
}

// Observe takes the current state of the hooks, and schedules challenges (logins with a wrong password) if needed. It does not block.
func (c *Challenger) Observe(hooks Hooks) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before, now := c.hooks, time.Now()
	c.hooks = hooks
	changed := hooks.Authenticate != before.Authenticate
	for key, report := range hooks.Reports {
		previous, known := before.Reports[key]
		if known && report.Missing == previous.Missing && report.At.Equal(previous.At) {
			continue
		}
		changed = true
		for _, u := range c.upstreams {
			switch {
			case !report.Missing:
				u.hooksLoaded(now)
			case previous.Missing:
				u.hooksStillMissing()
			default:
				u.hooksLost(now)
			}
		}
	}
	if changed {
		beat.Wake(c.wake)
	}
}
