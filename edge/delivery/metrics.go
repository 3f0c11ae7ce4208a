package delivery

import "github.com/prometheus/client_golang/prometheus"

var nodesDesc = prometheus.NewDesc("mqedge_upstream_delivery_nodes",
	"EMQX nodes by the verdict of the delivery check, which tests whether messages travel between the nodes. The verdicts are passes, outside (cut off from the majority of the nodes), split (messages are lost, and it is unclear which side is the cluster), unchecked (cannot be tested), down and waiting (new or restarted).", []string{"upstream", "verdict"}, nil)

type collector struct{ checks func() []*Check }

// NewCollector returns a collector over the checks that the function returns at the time of each scrape.
func NewCollector(checks func() []*Check) prometheus.Collector { return collector{checks} }

func (c collector) Describe(out chan<- *prometheus.Desc) { out <- nodesDesc }

func (c collector) Collect(out chan<- prometheus.Metric) {
	for _, check := range c.checks() {
		counts := map[Verdict]float64{Passes: 0, Outside: 0, Split: 0, Unchecked: 0, Down: 0, Waiting: 0}
		for _, n := range check.Result().Nodes {
			counts[n.Verdict]++
		}
		for verdict, count := range counts {
			out <- prometheus.MustNewConstMetric(nodesDesc, prometheus.GaugeValue, count, check.o.Upstream, string(verdict))
		}
	}
}
