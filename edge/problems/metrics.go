package problems

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/internal/problem"
)

var problemsDesc = prometheus.NewDesc("mqedge_problems", "Problems that need an operator's attention, as mqedge status lists them.", []string{"kind", "severity"}, nil)

// Describe implements [prometheus.Collector].
func (l *List) Describe(out chan<- *prometheus.Desc) { out <- problemsDesc }

// Collect implements [prometheus.Collector]. It also exports counts of 0, so that a graph or an alert can tell no problems from no data.
func (l *List) Collect(out chan<- prometheus.Metric) {
	counts := make(map[problem.Kind]float64)
	for _, p := range l.Latest() {
		counts[p.Kind]++
	}
	for _, kind := range problem.Kinds() {
		out <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, counts[kind], string(kind), string(kind.Severity()))
	}
}
