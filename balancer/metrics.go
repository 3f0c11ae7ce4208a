package balancer

import "github.com/prometheus/client_golang/prometheus"

// NewCollector returns a collector for the pools that exist at each scrape. Their names must differ. Endpoints that have left a pool have no
// series.
func NewCollector(pools func() []*Pool) prometheus.Collector {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("mqedge_upstream_"+name, help, []string{"upstream", "endpoint"}, nil)
	}
	return &collector{
		pools:    pools,
		active:   desc("connections_active", "Open connections to the endpoint, including those that are being set up."),
		connects: desc("connects_total", "Attempts to connect to the endpoint."),
		failures: desc("connect_failures_total", "Attempts to connect to the endpoint that failed or were refused."),
		retries:  desc("retries_total", "Attempts to connect to the endpoint after another endpoint had failed."),
		up:       desc("endpoint_up", "0 while the endpoint is ejected or fails its health check, otherwise 1. Draining does not change the value."),
		states:   prometheus.NewDesc("mqedge_upstream_endpoints", "Endpoints by state: up, draining or down.", []string{"upstream", "state"}, nil),
	}
}

type collector struct {
	pools                                           func() []*Pool
	active, connects, failures, retries, up, states *prometheus.Desc
}

func (c *collector) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.active, c.connects, c.failures, c.retries, c.up, c.states} {
		descs <- d
	}
}

func (c *collector) Collect(metrics chan<- prometheus.Metric) {
	for _, p := range c.pools() {
		states := map[string]float64{"up": 0, "draining": 0, "down": 0} // an empty pool needs series, too
		s := p.current.Load()
		for _, m := range s.members {
			states[s.stateLabel(m)]++
			e := m.state
			send := func(d *prometheus.Desc, t prometheus.ValueType, value float64) {
				metrics <- prometheus.MustNewConstMetric(d, t, value, p.name, m.Addr)
			}
			up := 0.0
			if e.up() {
				up = 1
			}
			send(c.active, prometheus.GaugeValue, float64(e.active.Load()))
			send(c.connects, prometheus.CounterValue, float64(e.connects.Load()))
			send(c.failures, prometheus.CounterValue, float64(e.failures.Load()))
			send(c.retries, prometheus.CounterValue, float64(e.retries.Load()))
			send(c.up, prometheus.GaugeValue, up)
		}
		for state, count := range states {
			metrics <- prometheus.MustNewConstMetric(c.states, prometheus.GaugeValue, count, p.name, state)
		}
	}
}

// stateLabel returns the state of an endpoint for the metrics. One that is up counts as draining if it is drained or excluded.
func (s *snapshot) stateLabel(m member) string {
	switch {
	case !m.state.up():
		return "down"
	case m.outOnPurpose(m.state.checkResult()), s.keepsOut(m):
		return "draining"
	}
	return "up"
}
