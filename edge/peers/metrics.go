package peers

import "github.com/prometheus/client_golang/prometheus"

func newProbeCounter() *prometheus.CounterVec {
	probes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "mqedge_gossip_probes_total", Help: "Test connections that this edge made to an endpoint because another edge reported the endpoint as failing, by result: ok or failed.",
	}, []string{"result"})
	probes.WithLabelValues("ok")
	probes.WithLabelValues("failed")
	return probes
}

// Describe implements [prometheus.Collector].
func (s *State) Describe(out chan<- *prometheus.Desc) { s.probes.Describe(out) }

// Collect implements [prometheus.Collector].
func (s *State) Collect(out chan<- prometheus.Metric) { s.probes.Collect(out) }
