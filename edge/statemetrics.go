package edge

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/edge/admin"
)

// stateMetrics exports the states and the names of the endpoints. It reads the same snapshot as the other views.
type stateMetrics struct {
	upstreams               func() []admin.Upstream
	state, info, up, counts *prometheus.Desc
}

func newStateMetrics(upstreams func() []admin.Upstream) *stateMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("mqedge_upstream_"+name, help, append([]string{"upstream"}, labels...), nil)
	}
	return &stateMetrics{
		upstreams: upstreams,
		state:     desc("endpoint_state", "Always 1. The state label has the endpoint's current state, as mqedge status shows it.", "endpoint", "state"),
		info:      desc("endpoint_info", "Always 1. The labels give the name of each endpoint and the name of its EMQX node, for joins with other metrics.", "endpoint", "node", "name"),
		up:        desc("endpoint_up", "0 while the endpoint is known not to work, otherwise 1. Draining does not change the value.", "endpoint"),
		counts:    desc("endpoints", "The number of endpoints in each state: up, draining or down. Endpoints that have not been tested yet count as up. Withheld endpoints, which run but get no new clients, count as draining.", "state"),
	}
}

// Describe implements [prometheus.Collector].
func (m *stateMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.state, m.info, m.up, m.counts} {
		out <- d
	}
}

// Collect implements [prometheus.Collector].
func (m *stateMetrics) Collect(out chan<- prometheus.Metric) {
	for _, u := range m.upstreams() {
		if !u.Removed {
			m.collectUpstream(&u, out)
		}
	}
}

func (m *stateMetrics) collectUpstream(u *admin.Upstream, out chan<- prometheus.Metric) {
	send := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{u.Name}, labels...)...)
	}
	counts := map[string]float64{"up": 0, "draining": 0, "down": 0} // An empty upstream needs series, too.
	for _, e := range u.Endpoints {
		send(m.state, 1, e.Address, string(e.State))
		send(m.info, 1, e.Address, strings.ToValidUTF8(e.Node, "?"), strings.ToValidUTF8(e.Name, "?"))
		if e.Absent != "" { // The metrics below count only endpoints in the pool.
			continue
		}
		counts[e.State.MetricLabel()]++
		up := 0.0
		if e.Up {
			up = 1
		}
		send(m.up, up, e.Address)
	}
	for label, n := range counts {
		send(m.counts, n, label)
	}
}
