package certs

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	expiryDesc = prometheus.NewDesc("mqedge_certificate_expiry_seconds",
		"Time until a certificate in use expires. Negative once it has expired.", []string{"certificate"}, nil)
	staleDesc = prometheus.NewDesc("mqedge_certificate_reload_failed",
		"1 while the changed TLS files of a listener or upstream cannot be loaded. The previous files stay in use.", []string{"kind", "name"}, nil)
)

type collector struct {
	inUse func() (listeners, upstreams []Status)
}

// NewCollector returns a collector over the stores whose state the function returns
// at the time of each scrape.
func NewCollector(inUse func() (listeners, upstreams []Status)) prometheus.Collector {
	return collector{inUse}
}

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- expiryDesc
	out <- staleDesc
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	listeners, upstreams := c.inUse()
	seen := make(map[string]bool) // several stores may use one file
	now := time.Now()
	collect := func(kind string, s Status) {
		failed := 0.0
		if s.Error != "" {
			failed = 1
		}
		out <- prometheus.MustNewConstMetric(staleDesc, prometheus.GaugeValue, failed, kind, s.Name)
		for _, cert := range s.Certificates {
			name := cmp.Or(cert.CertFile, s.Name)
			if !seen[name] {
				seen[name] = true
				out <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, cert.NotAfter.Sub(now).Seconds(), name)
			}
		}
	}
	for _, s := range listeners {
		collect("listener", s)
	}
	for _, s := range upstreams {
		collect("upstream", s)
	}
}
