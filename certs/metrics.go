package certs

import (
	"cmp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	expiryDesc = prometheus.NewDesc("mqedge_certificate_expiry_seconds",
		"Time until a certificate in use expires. Negative once it has expired.", []string{"certificate"}, nil)
	urgencyDesc = prometheus.NewDesc("mqedge_certificate_urgency",
		"How urgently a certificate in use, or its chain, needs renewal: 0 if no action is needed, 1 for a warning, and 2 if the expiry is critically close.", []string{"certificate"}, nil)
	earliestDesc = prometheus.NewDesc("mqedge_tls_expiry_seconds",
		"Time until the first of the certificates, intermediates, CAs or CRLs in a file expires. Negative once one of them has expired.", []string{"kind", "file"}, nil)
	reloadFailedDesc = prometheus.NewDesc("mqedge_certificate_reload_failed",
		"1 if the TLS files of a listener or upstream have changed, and mqedge cannot load the new files. The previous files stay in use.", []string{"kind", "name"}, nil)
)

type collector struct {
	inUse func() (listeners, upstreams []Status)
}

// NewCollector returns a collector of the certificate metrics. It calls inUse at each scrape to get the status of the current stores.
func NewCollector(inUse func() (listeners, upstreams []Status)) prometheus.Collector {
	return collector{inUse}
}

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- expiryDesc
	out <- urgencyDesc
	out <- earliestDesc
	out <- reloadFailedDesc
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	listeners, upstreams := c.inUse()
	seen := make(map[string]bool) // several stores may use one file
	type series struct{ kind, file string }
	earliest := make(map[series]time.Time)
	now := time.Now()
	collect := func(kind string, s Status) {
		failed := 0.0
		if s.Error != "" {
			failed = 1
		}
		out <- prometheus.MustNewConstMetric(reloadFailedDesc, prometheus.GaugeValue, failed, kind, s.Name)
		for _, e := range s.Expiries {
			key := series{string(e.What), cmp.Or(e.File, s.Name)}
			if end, known := earliest[key]; !known || e.End().Before(end) {
				earliest[key] = e.End()
			}
		}
		for _, cert := range s.Certificates {
			name := cmp.Or(cert.CertFile, s.Name)
			if !seen[name] {
				seen[name] = true
				out <- prometheus.MustNewConstMetric(expiryDesc, prometheus.GaugeValue, cert.NotAfter.Sub(now).Seconds(), name)
				out <- prometheus.MustNewConstMetric(urgencyDesc, prometheus.GaugeValue, cert.Urgency.level(), name)
			}
		}
	}
	for _, s := range listeners {
		collect("listener", s)
	}
	for _, s := range upstreams {
		collect("upstream", s)
	}
	for key, end := range earliest {
		out <- prometheus.MustNewConstMetric(earliestDesc, prometheus.GaugeValue, end.Sub(now).Seconds(), key.kind, key.file)
	}
}

// level returns the value of mqedge_certificate_urgency.
func (u Urgency) level() float64 {
	switch u {
	case Urgent:
		return 2
	case Soon:
		return 1
	}
	return 0
}
