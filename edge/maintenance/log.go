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

// changeLog tells the operator what has changed in each step, which is one pass of the [Coordinator]'s loop. It wraps optional fields in
// [balancer.LogName], which omits them if they are empty.
type changeLog struct{ log *slog.Logger }

// logChanges logs the differences between two steps.
func (l changeLog) logChanges(before, next *snapshot) {
	isFirstStep := before.state.Drains == nil
	inherited := isFirstStep && next.process.Upgrading
	if !inherited { // The previous process has logged the drains and bans that it hands over.
		l.logDrains(&before.state, &next.state)
		l.logBans(&before.state.Bans, &next.state.Bans)
		l.logDroppedShares(before.state.DroppedShares, next.state.DroppedShares)
	}
	for _, e := range next.evictions {
		previous := before.eviction(e.ID)
		if e.Forced && previous.ID == "" {
			l.logOfEviction(e).Warn("move of clients forced")
		}
		l.logProgress(previous, e, next.process.Upgrading)
		if !next.process.Upgrading {
			l.logPause(previous, e, next.remedies[e.ID])
		}
	}
}

// logDrains logs each endpoint that has been drained, drained again by another command, or enabled. A new pod at the same address is another endpoint.
func (l changeLog) logDrains(before, next *intent.State) {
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
		drain := e.Drain
		if sameDrain(drained[endpoint{e.Place, e.Pod}], drain) {
			continue
		}
		log := l.log.With("upstream", e.Upstream, "endpoint", e.Address, "name", balancer.LogName(e.Name), "node", balancer.LogName(e.Node))
		switch {
		case drain == nil:
			log.Info("endpoint enabled by hand")
		case drain.Keep:
			log.Info("endpoint drained by hand; its connections stay", "reason", drain.Reason)
		default:
			log.Info("endpoint drained by hand", "reason", drain.Reason, "connections", e.Connections, "over", drain.Over.String())
		}
	}
}

// sameDrain reports whether two drains come from the same command, or are both nil.
func sameDrain(a, b *intent.Drain) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Stamp == b.Stamp
}

// logDroppedShares logs that the edge ignores a route's share (percentage) from `mqedge route`, which may surprise the operator.
//
// For example, the configuration file says 10%, and the command overrides that with 50%. The edges then load a "different file" with 20%,
// which ends the override. An edge that later loads the 10% file, in a rollback or a restart without its state file, uses 10%.
func (l changeLog) logDroppedShares(before, next []intent.Route) {
	for _, route := range next {
		if !slices.Contains(before, route) {
			l.log.Info("using the share in the file, because a different file has ended the share from `mqedge route`; repeat that command if you still want its share",
				"listener", route.Listener, "upstream", route.Upstream)
		}
	}
}

// logBans logs the bans that have begun or ended.
func (l changeLog) logBans(before, next *intent.Bans) {
	for f, b := range next.All() {
		if _, known := before.Of(f); !known {
			l.logOf(f).Info(subjectOf(f)+" blocked by hand", "by", b.By, "until", b.Until.Format(time.RFC3339))
		}
	}
	for f := range before.All() {
		if _, banned := next.Of(f); !banned {
			l.logOf(f).Info(subjectOf(f) + " is no longer blocked")
		}
	}
}

// logOf returns a logger that has the parameters of a filter as fields.
func (l changeLog) logOf(f group.Filter) *slog.Logger {
	log := l.log
	query := f.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		log = log.With(name, query.Get(name))
	}
	return log
}

func subjectOf(ban group.Filter) string {
	if ban.ClientID != "" {
		return "client"
	}
	return "group of clients"
}

// logProgress logs the beginning of a manual rebalance, the connections that a revocation or a kick has closed, and the beginning and the end of a
// reroute. For a new eviction, previous is zero.
func (l changeLog) logProgress(previous, e evict.Status, upgrading bool) {
	isNew := previous.ID == ""
	countInherited := isNew && upgrading // The previous process has logged those connections.
	closedMore := e.Closed > previous.Closed && !countInherited
	switch {
	case isManualRebalance(e) && isNew:
		l.log.Info("rebalancing by hand", "upstream", e.Rebalance.Upstream, "over", e.Over.String())
	case e.Reason == reason.Revoked && closedMore:
		l.log.Info("connections with revoked certificates closed", "connections", e.Closed-previous.Closed)
	case e.Kick != nil && closedMore:
		l.logOf(e.Kick.Filter).Info("group of clients disconnected by hand", "connections", e.Closed-previous.Closed)
	case e.Reroute != nil:
		l.logReroute(previous, e)
	}
}

// logReroute logs when a reroute first has clients to evict, and when it has evicted them all.
func (l changeLog) logReroute(previous, e evict.Status) {
	clients := e.Closed + e.Queued
	if clients <= 0 {
		return
	}
	justBegun := previous.Closed+previous.Queued == 0
	if justBegun {
		l.log.Info("shares changed: clients move to another upstream", "listener", e.Reroute.Listener, "clients", clients, "over", e.Over.String())
	}
	justFinished := e.Done && !previous.Done
	if justFinished {
		l.log.Info("clients moved to another upstream", "listener", e.Reroute.Listener, "clients", e.Closed)
	}
}

// logPause logs that an eviction with clients left has paused or continues. It does not log a change from one reason for a pause to another.
func (l changeLog) logPause(previous, e evict.Status, remedy Remedy) {
	paused := e.Paused != ""
	wasPaused := previous.Paused != ""
	if e.Queued == 0 || paused == wasPaused {
		return
	}
	log := l.logOfEviction(e)
	if paused {
		log.Warn("move of clients paused", "why", e.Paused, "force", balancer.LogName(remedy.Force), "cancel", remedy.Cancel)
	} else {
		log.Info("move of clients continues")
	}
}

// logOfEviction returns a logger whose fields describe an eviction.
func (l changeLog) logOfEviction(e evict.Status) *slog.Logger {
	eviction := describeEviction(e)
	return l.log.With("reason", eviction.Reason, "listener", balancer.LogName(eviction.Listener), "upstream", balancer.LogName(eviction.Upstream),
		"endpoint", balancer.LogName(eviction.Endpoint), "left", eviction.Left)
}
