package journal

import "github.com/prometheus/client_golang/prometheus"

// NewCollector returns a collector for the metrics of the log.
func NewCollector(j *Journal) prometheus.Collector {
	return prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "mqedge_log_lines_lost_total", Help: "Log lines that were dropped because their reader was too slow.",
	}, func() float64 { return float64(j.Lost()) })
}
