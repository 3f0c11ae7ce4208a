package relay

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// NewCollector returns a collector for the event loops of r.
func NewCollector(r *Relay) prometheus.Collector {
	return &collector{
		relay: r,
		pairs: prometheus.NewDesc("mqedge_relay_connections", "MQTT and TCP client connections that an event loop relays.", []string{"loop"}, nil),
		busy:  prometheus.NewDesc("mqedge_relay_busy_seconds_total", "Time that an event loop has spent working instead of waiting. A rate near 1 means that the loop is fully loaded.", []string{"loop"}, nil),
	}
}

type collector struct {
	relay       *Relay
	pairs, busy *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	out <- c.pairs
	out <- c.busy
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	for i, l := range c.relay.LoopStats() {
		out <- prometheus.MustNewConstMetric(c.pairs, prometheus.GaugeValue, float64(l.Pairs), strconv.Itoa(i))
		out <- prometheus.MustNewConstMetric(c.busy, prometheus.CounterValue, l.Busy.Seconds(), strconv.Itoa(i))
	}
}
