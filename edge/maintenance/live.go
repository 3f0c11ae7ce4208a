package maintenance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/evict"
	"github.com/mqedge/mqedge/edge/intent"
)

// LiveMoves is what has become of the clients that an upstream was to move live, since mqedge started. An upgrade keeps the numbers.
type LiveMoves struct {
	Upstream  string         `json:"upstream"`
	Moved     int            `json:"moved"`
	Fallbacks map[string]int `json:"fallbacks,omitempty"` // The clients that had to reconnect, by reason.
	// Half of the pauses, and 99 % of them, were not longer than these. They are rounded up to the buckets of the metric.
	PauseP50  float64 `json:"pause_p50_seconds"`
	PauseP99  float64 `json:"pause_p99_seconds"`
	PauseMax  float64 `json:"pause_max_seconds"`
	Suspended bool    `json:"suspended,omitempty"` // So many have failed in a row that only one a second is tried.

	stats evict.LiveStats
}

// liveMoves describes the upstreams that move clients live. c.mu is held.
func (c *Coordinator) liveMoves(v *intent.View) (all []LiveMoves) {
	totals := c.reconciler.LiveTotals()
	for _, u := range v.Upstreams {
		if s := totals[u.Name]; c.o.Path.MovesLive(u.Name) {
			all = append(all, LiveMoves{
				Upstream: u.Name, Moved: s.Moved, Fallbacks: s.Fallbacks, Suspended: c.reconciler.IsSuspended(u.Name), stats: s,
				PauseP50: s.PauseWithin(50).Seconds(), PauseP99: s.PauseWithin(99).Seconds(), PauseMax: s.PauseMax.Seconds(),
			})
		}
	}
	return all
}

// logLive logs suspensions, and the result of each eviction that has ended. c.mu is held.
func (c *Coordinator) logLive(before, next *snapshot) {
	for _, l := range next.live {
		if l.Suspended && !slices.ContainsFunc(before.live, func(was LiveMoves) bool { return was.Upstream == l.Upstream && was.Suspended }) {
			c.o.Log.Warn("live moves suspended after repeated failures; clients reconnect until one succeeds", "upstream", l.Upstream, "fallbacks", listCounts(l.Fallbacks))
		}
	}
	if next.process.Upgrading { // The next process continues the evictions, and logs them.
		return
	}
	for _, e := range c.reconciler.Ended() {
		if s, d := e.Results, describe(e); s.Moved > 0 || len(s.Fallbacks) > 0 {
			c.o.Log.Info("live move of clients ended", "reason", d.Reason, "upstream", d.Upstream, "endpoint", balancer.LogName(d.Endpoint),
				"moved_live", s.Moved, "fallbacks", listCounts(s.Fallbacks), "longest_pause", s.PauseMax.Round(time.Millisecond/10).String())
		}
	}
}

// listCounts returns a text such as "3 refused, 1 timeout".
func listCounts(counts map[string]int) string {
	if len(counts) == 0 {
		return "none"
	}
	var parts []string
	for _, why := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[why], " ", why))
	}
	return strings.Join(parts, ", ")
}
