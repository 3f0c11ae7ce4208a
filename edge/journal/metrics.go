package journal

import "github.com/prometheus/client_golang/prometheus"

// NewCollector returns a collector for the metrics of the log.
func NewCollector(j *Journal) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "mqedge_log_lines_lost_total", Help: "Lines of mqedge's own log that were dropped, because the log's destination did not accept them fast enough.",
	}, func() float64 { return float64(j.Lost()) })
}
