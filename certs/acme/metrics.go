package acme

import "github.com/prometheus/client_golang/prometheus"

var (
	ordersDesc = prometheus.NewDesc("mqedge_acme_orders_total",
		"Certificate orders that this edge has placed with an ACME CA, by result: ok or failed.", []string{"certificate", "result"}, nil)
	failedDesc = prometheus.NewDesc("mqedge_acme_failed",
		"1 while a certificate that mqedge obtains through ACME is missing, or while the latest order for that certificate has failed.", []string{"certificate"}, nil)
)

type collector struct{ all func() []Status }

// NewCollector returns a collector of the ACME metrics. It calls all at each scrape to get the status of the certificates.
func NewCollector(all func() []Status) prometheus.Collector { return collector{all} }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- ordersDesc
	out <- failedDesc
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, s := range c.all() {
		failed := 0.0
		if s.Error != "" || s.State == Missing {
			failed = 1
		}
		out <- prometheus.MustNewConstMetric(failedDesc, prometheus.GaugeValue, failed, s.File)
		out <- prometheus.MustNewConstMetric(ordersDesc, prometheus.CounterValue, float64(s.Orders), s.File, "ok")
		out <- prometheus.MustNewConstMetric(ordersDesc, prometheus.CounterValue, float64(s.Failures), s.File, "failed")
	}
}
