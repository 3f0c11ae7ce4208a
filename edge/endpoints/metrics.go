package endpoints

import "github.com/prometheus/client_golang/prometheus"

var mismatchDesc = prometheus.NewDesc("mqedge_upstream_proxy_mismatch",
	"1 while the mqtt health check finds that the setting send_proxy is wrong for the endpoint. Either the endpoint expects a PROXY header and gets none, or the endpoint gets a PROXY header that it does not expect.", []string{"upstream", "endpoint"}, nil)

type collector struct{ checks func() []*Check }

// NewCollector returns a collector over the checks that the function returns at the time of each scrape.
func NewCollector(checks func() []*Check) prometheus.Collector { return collector{checks} }

func (c collector) Describe(out chan<- *prometheus.Desc) { out <- mismatchDesc }

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, check := range c.checks() {
		if check.options.Type != "mqtt" {
			continue // The other types of check do not notice every mismatch.
		}
		for _, ep := range check.options.Pool.Status().Endpoints {
			mismatch := 0.0
			if check.mismatches.has(ep.Address) {
				mismatch = 1
			}
			out <- prometheus.MustNewConstMetric(mismatchDesc, prometheus.GaugeValue, mismatch, check.options.Upstream, ep.Address)
		}
	}
}
