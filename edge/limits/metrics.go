package limits

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/proxy/budget"
)

var (
	shortDesc = prometheus.NewDesc("mqedge_memory_pressure",
		"1 while no connections are accepted because memory is short.", nil, nil)
	limitDesc = prometheus.NewDesc("mqedge_memory_limit_bytes",
		"The memory limit of the process, from GOMEMLIMIT or a control group. If there are several limits, this is the limit that is closest to being reached.", nil, nil)
	usedDesc = prometheus.NewDesc("mqedge_memory_used_bytes",
		"Memory that counts towards mqedge_memory_limit_bytes, excluding memory that can be reclaimed.", nil, nil)
	heldDesc = prometheus.NewDesc("mqedge_budget_held_bytes",
		"Memory that mqedge has set aside for work in progress, such as connecting clients or gRPC calls, by the kind of work. The use label names that kind.", []string{"use"}, nil)
	refusedDesc = prometheus.NewDesc("mqedge_budget_refused_total",
		"How often one kind of work, such as connecting clients, had used up its share of the memory or open files. Each time, mqedge either refused new work or paused reading. The use label names the kind of work.", []string{"use"}, nil)
)

// Describe implements [prometheus.Collector].
func (l *Limits) Describe(out chan<- *prometheus.Desc) {
	out <- shortDesc
	out <- limitDesc
	out <- usedDesc
	out <- heldDesc
	out <- refusedDesc
}

// Collect implements [prometheus.Collector].
func (l *Limits) Collect(out chan<- prometheus.Metric) {
	for u, stats := range l.options.Budget.Stats() {
		use := budget.Use(u).String()
		out <- prometheus.MustNewConstMetric(heldDesc, prometheus.GaugeValue, float64(stats.Held.Memory), use)
		out <- prometheus.MustNewConstMetric(refusedDesc, prometheus.CounterValue, float64(stats.Refused), use)
	}
	s := l.latest.Load()
	short := 0.0
	if s.memoryShort {
		short = 1
	}
	out <- prometheus.MustNewConstMetric(shortDesc, prometheus.GaugeValue, short)
	if s.memory.limit > 0 {
		out <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, float64(s.memory.limit))
		out <- prometheus.MustNewConstMetric(usedDesc, prometheus.GaugeValue, float64(s.memory.needed()))
	}
}
