package maintenance

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/slicesx"
)

var (
	shareDesc = prometheus.NewDesc("mqedge_route_share_ratio", "Share of a listener's clients that is routed to an upstream, from 0 to 1. The source label says where the share was set: file (in the configuration) or hand (with mqedge route).",
		[]string{"listener", "upstream", "source"}, nil)
	leftDesc = prometheus.NewDesc("mqedge_connections_to_move", "Clients that belong to another upstream since a route's percentage of the clients was changed, and that mqedge has not disconnected yet.",
		[]string{"listener"}, nil)
	pausedDesc = prometheus.NewDesc("mqedge_moves_paused", "The number of drains, rebalances and other operations that move clients, and that are currently paused. An operation pauses, for example, if no endpoint can accept the clients.", nil, nil)

	liveDesc     = prometheus.NewDesc("mqedge_live_moves_total", "Clients that mqedge moved to another endpoint without disconnecting them (live moves).", []string{"upstream"}, nil)
	fallbackDesc = prometheus.NewDesc("mqedge_live_move_fallbacks_total", "Clients that had to reconnect because a live move was not possible. A live move keeps a client connected while mqedge moves it to another endpoint.", []string{"upstream", "reason"}, nil)
	pauseDesc    = prometheus.NewDesc("mqedge_live_move_pause_seconds", "How long mqedge held back a client's packets while it moved the connected client to another endpoint (a live move).", []string{"upstream"}, nil)
)

// Describe implements [prometheus.Collector].
func (c *Coordinator) Describe(out chan<- *prometheus.Desc) {
	out <- shareDesc
	out <- leftDesc
	out <- pausedDesc
	out <- liveDesc
	out <- fallbackDesc
	out <- pauseDesc
}

// Collect implements [prometheus.Collector]. A listener without routes has series only while clients of its former shares are still to be evicted.
func (c *Coordinator) Collect(out chan<- prometheus.Metric) {
	s := c.latest.Load()
	paused := slicesx.Count(s.evictions, func(e evict.Status) bool { return e.Paused != "" && e.Queued > 0 })
	out <- prometheus.MustNewConstMetric(pausedDesc, prometheus.GaugeValue, float64(paused))
	for _, l := range s.live {
		collectLive(out, l.Upstream, l.stats)
	}
	for _, l := range s.view.Listeners {
		left := s.latestReroute(l.Name).Queued
		if !l.Routed && left == 0 {
			continue
		}
		out <- prometheus.MustNewConstMetric(leftDesc, prometheus.GaugeValue, float64(left), l.Name)
		for _, r := range l.Routes {
			if !r.Settable {
				continue
			}
			size, source := r.InFile, "file"
			if set, found := s.state.Shares[intent.Route{Listener: l.Name, Upstream: r.Upstream}]; found {
				size, source = set.Size, "hand"
			}
			out <- prometheus.MustNewConstMetric(shareDesc, prometheus.GaugeValue, float64(size)/intent.AllClients, l.Name, r.Upstream, source)
		}
	}
}

func collectLive(out chan<- prometheus.Metric, upstream string, s evict.LiveStats) {
	out <- prometheus.MustNewConstMetric(liveDesc, prometheus.CounterValue, float64(s.Moved), upstream)
	for why, n := range s.Fallbacks {
		out <- prometheus.MustNewConstMetric(fallbackDesc, prometheus.CounterValue, float64(n), upstream, why)
	}
	buckets := make(map[float64]uint64)
	within := 0
	for i, bound := range evict.PauseBounds() {
		within += s.Pauses[i]
		buckets[bound.Seconds()] = uint64(within)
	}
	out <- prometheus.MustNewConstHistogram(pauseDesc, uint64(s.Moved), s.PauseSum.Seconds(), buckets, upstream)
}
