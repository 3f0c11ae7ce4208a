package edge

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// metricSample is the value of a counter or gauge.
type metricSample struct {
	name   string
	labels map[string]string
	value  float64
	gauge  bool
}

func (c *crowd) samples() (samples []metricSample) {
	families, err := c.edge.registry.Gather()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			s := metricSample{name: f.GetName(), labels: map[string]string{}, gauge: m.Gauge != nil}
			s.value = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			for _, l := range m.GetLabel() {
				s.labels[l.GetName()] = l.GetValue()
			}
			samples = append(samples, s)
		}
	}
	return samples
}

// byListener returns the sums of all metrics, by name and listener.
func (c *crowd) byListener() map[string]map[string]float64 {
	sums := map[string]map[string]float64{}
	for _, s := range c.samples() {
		if sums[s.name] == nil {
			sums[s.name] = map[string]float64{}
		}
		sums[s.name][s.labels["listener"]] += s.value
	}
	return sums
}

// gauges returns all gauges of the edge, including future ones, except those that change without clients or remember past ones.
func (c *crowd) gauges() map[string]float64 {
	drifting := []string{"mqedge_certificate_expiry_seconds", "mqedge_tls_expiry_seconds", "mqedge_problems", "mqedge_memory_used_bytes", "mqedge_memory_limit_bytes", "mqedge_reconnecting_clients"}
	// The edge loads the hooks in the background after the first call, and keeps them.
	drifting = append(drifting, "mqedge_exhook_nodes", "mqedge_exhook_provider_loaded")
	// An endpoint is unknown until the first client has reached it.
	drifting = append(drifting, "mqedge_upstream_endpoint_state")
	gauges := map[string]float64{}
	for _, s := range c.samples() {
		if s.gauge && strings.HasPrefix(s.name, "mqedge_") && !slices.Contains(drifting, s.name) {
			gauges[fmt.Sprint(s.name, s.labels)] = s.value
		}
	}
	return gauges
}

// serversNotConnected describes the gRPC servers that cannot take calls yet. Their gauges can say "up" before the edge has connected.
func (c *crowd) serversNotConnected() (problems []string) {
	for name, up := range c.edge.current.Load().upstreams {
		if up.calls == nil {
			continue
		}
		if servers := up.calls.carrier.Status().Providers; len(servers) == 0 || !servers[0].Connected {
			problems = append(problems, "not connected: "+name)
		}
	}
	return problems
}

func (c *crowd) endpointsNotUp() (problems []string) {
	for _, s := range c.samples() {
		if s.name == "mqedge_upstream_endpoint_up" && s.value != 1 {
			problems = append(problems, fmt.Sprint("not up: ", s.labels))
		}
	}
	return problems
}

// openFiles returns the descriptors of the process, each with what it refers to.
func openFiles(t *testing.T) map[string]bool {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]bool{}
	for _, e := range entries {
		if target, err := os.Readlink("/proc/self/fd/" + e.Name()); err == nil {
			files[e.Name()+" "+target] = true
		}
	}
	return files
}
