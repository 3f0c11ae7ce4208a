package upgrade

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// Counts are the upgrades since the first process. Each process passes them to the next.
type Counts struct {
	OK     uint64 `json:"ok"`
	Failed uint64 `json:"failed"`
}

// Counters count upgrades and implement [prometheus.Collector].
type Counters struct{ OK, Failed atomic.Uint64 }

// Counts returns the current values.
func (c *Counters) Counts() Counts { return Counts{c.OK.Load(), c.Failed.Load()} }

// Restore continues from the counts of the old process.
func (c *Counters) Restore(before Counts) {
	c.OK.Store(before.OK)
	c.Failed.Store(before.Failed)
}

var upgradesDesc = prometheus.NewDesc("mqedge_upgrades_total",
	"Upgrades by result, counted since the last start that was not an upgrade.", []string{"result"}, nil)

// Describe implements [prometheus.Collector].
func (c *Counters) Describe(out chan<- *prometheus.Desc) { out <- upgradesDesc }

// Collect implements [prometheus.Collector].
func (c *Counters) Collect(out chan<- prometheus.Metric) {
	now := c.Counts()
	out <- prometheus.MustNewConstMetric(upgradesDesc, prometheus.CounterValue, float64(now.OK), "ok")
	out <- prometheus.MustNewConstMetric(upgradesDesc, prometheus.CounterValue, float64(now.Failed), "failed")
}
