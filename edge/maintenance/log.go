package maintenance

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
)

// logChanges logs the differences between two steps.
func (c *Coordinator) logChanges(before, next *snapshot) {
	if inherited := before.state.Drains == nil && next.process.Upgrading; !inherited { // The events of the previous process have those.
		c.logDrains(&before.state, &next.state)
		c.logBans(&before.state.Bans, &next.state.Bans)
	}
	for _, e := range next.evictions {
		var was evict.Status
		if i := slices.IndexFunc(before.evictions, func(earlier evict.Status) bool { return earlier.ID == e.ID }); i >= 0 {
			was = before.evictions[i]
		}
		c.logEviction(was, e, next.process.Upgrading)
	}
	c.logLive(next)
}

func (c *Coordinator) logDrains(before, next *intent.State) {
	type endpoint struct {
		intent.Place
		pod string
	}
	var drained map[endpoint]*intent.Drain
	for _, e := range before.Endpoints {
		if e.Drain != nil {
			if drained == nil {
				drained = make(map[endpoint]*intent.Drain)
			}
			drained[endpoint{e.Place, e.Pod}] = e.Drain
		}
	}
	for _, e := range next.Endpoints {
		was, d := drained[endpoint{e.Place, e.Pod}], e.Drain
		if was == nil && d == nil || was != nil && d != nil && was.Stamp == d.Stamp {
			continue
		}
		log := c.o.Log.With("upstream", e.Upstream, "endpoint", e.Address, "name", balancer.LogName(e.Name))
		switch {
		case d == nil:
			log.Info("endpoint enabled by hand")
		case d.Keep:
			log.Info("endpoint drained by hand; its connections stay", "reason", d.Reason)
		default:
			log.Info("endpoint drained by hand", "reason", d.Reason, "connections", e.Connections, "over", d.Over.String())
		}
	}
}

func (c *Coordinator) logBans(before, next *intent.Bans) {
	for f, b := range next.All() {
		if _, known := before.Of(f); !known {
			c.logOf(f).Info(subjectOf(f)+" blocked by hand", "by", b.By, "until", b.Until.Format(time.RFC3339))
		}
	}
	for f := range before.All() {
		if _, banned := next.Of(f); !banned {
			c.logOf(f).Info(subjectOf(f) + " is no longer blocked")
		}
	}
}

// logOf returns a logger that has the parameters of a filter as fields.
func (c *Coordinator) logOf(f group.Filter) *slog.Logger {
	log, q := c.o.Log, f.Query()
	for _, name := range slices.Sorted(maps.Keys(q)) {
		log = log.With(name, q.Get(name))
	}
	return log
}

func subjectOf(ban group.Filter) string {
	if ban.ClientID != "" {
		return "client"
	}
	return "group of clients"
}

// logEviction logs the beginning, the pauses and the end of an eviction. Was is zero for a new one.
func (c *Coordinator) logEviction(was, e evict.Status, upgrading bool) {
	switch clients := e.Closed + e.Queued; {
	case e.Rebalance != nil && e.Rebalance.Rate == 0 && was.ID == "":
		c.o.Log.Info("rebalancing by hand", "upstream", e.Rebalance.Upstream, "over", e.Over.String())
	case e.Reason == reason.Revoked && e.Closed > was.Closed && (was.ID != "" || !upgrading): // A new process inherits the count.
		c.o.Log.Info("connections with revoked certificates closed", "connections", e.Closed-was.Closed)
	case e.Kick != nil && e.Closed > was.Closed && (was.ID != "" || !upgrading):
		c.logOf(e.Kick.Filter).Info("group of clients disconnected by hand", "connections", e.Closed-was.Closed)
	case e.Reroute != nil && clients > 0:
		if was.Closed+was.Queued == 0 {
			c.o.Log.Info("shares changed: clients move to another upstream", "listener", e.Reroute.Listener, "clients", clients, "over", e.Over.String())
		}
		if e.Done && !was.Done {
			c.o.Log.Info("clients moved to another upstream", "listener", e.Reroute.Listener, "clients", e.Closed)
		}
	}
	if upgrading || e.Queued == 0 || (e.Paused == "") == (was.Paused == "") {
		return
	}
	d := describe(e)
	log := c.o.Log.With("reason", d.Reason, "listener", balancer.LogName(d.Listener), "upstream", balancer.LogName(d.Upstream), "endpoint", balancer.LogName(d.Endpoint), "left", d.Left)
	if e.Paused != "" {
		log.Warn("move of clients paused", "why", e.Paused)
	} else {
		log.Info("move of clients continues")
	}
}
