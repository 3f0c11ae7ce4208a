package accesslog

import "github.com/prometheus/client_golang/prometheus"

var linesDesc = prometheus.NewDesc("mqedge_access_log_lines_total",
	"Access log lines by result: written, or lost because they could not be written in time.", []string{"result"}, nil)

type collector struct{ log func() *Log }

// NewCollector returns a collector of the line counts. It calls log at each scrape to get the current log, which may be nil.
func NewCollector(log func() *Log) prometheus.Collector { return collector{log} }

func (c collector) Describe(out chan<- *prometheus.Desc) { out <- linesDesc }

func (c collector) Collect(out chan<- prometheus.Metric) {
	if l := c.log(); l != nil {
		out <- prometheus.MustNewConstMetric(linesDesc, prometheus.CounterValue, float64(l.Written()), "written")
		out <- prometheus.MustNewConstMetric(linesDesc, prometheus.CounterValue, float64(l.Lost()), "lost")
	}
}
