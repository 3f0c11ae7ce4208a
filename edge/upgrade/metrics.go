package upgrade

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	upgradesDesc = prometheus.NewDesc("mqedge_upgrades_total",
		"Upgrades of mqedge, by result: ok or failed. The count continues across upgrades, and begins again when mqedge is restarted.", []string{"result"}, nil)
	connectionsDesc = prometheus.NewDesc("mqedge_upgrade_connections",
		"Connections that were open at the latest upgrade of mqedge, by result. Connections that the old process handed over to the new process have the result moved. For the connections that stayed in the old process, the result label says why they stayed.", []string{"result"}, nil)
	drainingDesc = prometheus.NewDesc("mqedge_upgrade_connections_draining", "Connections that are still open in the old mqedge process after the latest upgrade. No other metric counts these connections.", nil, nil)
	progressDesc = prometheus.NewDesc("mqedge_upgrade_in_progress", "1 from the start of an upgrade of mqedge until the old process has no connections left.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (*Tracker) Describe(out chan<- *prometheus.Desc) {
	out <- upgradesDesc
	out <- connectionsDesc
	out <- drainingDesc
	out <- progressDesc
}

// Collect implements [prometheus.Collector]. Without an upgrade it exports zeros.
func (t *Tracker) Collect(out chan<- prometheus.Metric) {
	counts, r := t.Counts(), cmp.Or(t.Report(), &Report{})
	out <- prometheus.MustNewConstMetric(upgradesDesc, prometheus.CounterValue, float64(counts.OK), "ok")
	out <- prometheus.MustNewConstMetric(upgradesDesc, prometheus.CounterValue, float64(counts.Failed), "failed")
	gauge := func(desc *prometheus.Desc, n int, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(n), labels...)
	}
	gauge(connectionsDesc, r.Moved, "moved")
	for reason, n := range r.Reasons {
		gauge(connectionsDesc, n, reason)
	}
	gauge(drainingDesc, r.Draining)
	inProgress := 0
	if r.State == Starting || r.State == HandingOver || r.Draining > 0 {
		inProgress = 1
	}
	gauge(progressDesc, inProgress)
}
