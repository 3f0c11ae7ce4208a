package ports

import "github.com/prometheus/client_golang/prometheus"

var (
	usedDesc = prometheus.NewDesc("mqedge_upstream_source_ports_used",
		"Local ports in use for connections from one source address (see source_addresses) to one endpoint address.", []string{"upstream", "source", "endpoint"}, nil)
	portsDesc = prometheus.NewDesc("mqedge_upstream_source_ports",
		"The number of local ports that are available for each pair of a source address and an endpoint address.", []string{"upstream"}, nil)
)

type collector struct{ sets func() map[string]*Set }

// NewCollector returns a collector for the use of source ports. At each scrape it calls sets, which returns the [Set] of each upstream.
func NewCollector(sets func() map[string]*Set) prometheus.Collector { return collector{sets} }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- usedDesc
	out <- portsDesc
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	for upstream, s := range c.sets() {
		for _, p := range s.Pairs() {
			out <- prometheus.MustNewConstMetric(usedDesc, prometheus.GaugeValue, float64(p.Used), upstream, p.Source.String(), p.Endpoint.String())
		}
		if n := s.Ports(); n > 0 {
			out <- prometheus.MustNewConstMetric(portsDesc, prometheus.GaugeValue, float64(n), upstream)
		}
	}
}
