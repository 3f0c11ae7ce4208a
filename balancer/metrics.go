package balancer

import "github.com/prometheus/client_golang/prometheus"

// NewCollector returns a collector for the connection counters of endpoints. It calls pools at each scrape. The pools must have distinct
// names. Endpoints that have left a pool have no series.
func NewCollector(pools func() []*Pool) prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("mqedge_upstream_"+name, help, []string{"upstream", "endpoint"}, nil)
	}
	return &collector{
		pools:    pools,
		active:   desc("connections_active", "Open connections to the endpoint, including those that are being set up."),
		connects: desc("connects_total", "Attempts to connect to the endpoint."),
		failures: desc("connect_failures_total", "Attempts to connect to the endpoint that failed or were refused."),
		retries:  desc("retries_total", "Attempts to connect a client to this endpoint after the client's attempt at another endpoint had failed."),
	}
}

type collector struct {
	pools                               func() []*Pool
	active, connects, failures, retries *prometheus.Desc
}

func (c *collector) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.active, c.connects, c.failures, c.retries} {
		descs <- d
	}
}

func (c *collector) Collect(metrics chan<- prometheus.Metric) {
	for _, p := range c.pools() {
		for _, m := range p.current.Load().members {
			e := m.state
			send := func(d *prometheus.Desc, t prometheus.ValueType, value float64) {
				metrics <- prometheus.MustNewConstMetric(d, t, value, p.name, m.Addr)
			}
			send(c.active, prometheus.GaugeValue, float64(e.active.Load()))
			send(c.connects, prometheus.CounterValue, float64(e.connects.Load()))
			send(c.failures, prometheus.CounterValue, float64(e.failures.Load()))
			send(c.retries, prometheus.CounterValue, float64(e.retries.Load()))
		}
	}
}
