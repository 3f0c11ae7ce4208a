package announce

import "github.com/prometheus/client_golang/prometheus"

var (
	engineUpDesc = prometheus.NewDesc("mqedge_docker_up",
		"1 while the Docker Engine responds to mqedge's Docker discovery.", nil, nil)
	containersDesc = prometheus.NewDesc("mqedge_docker_containers",
		"Docker containers that have mqedge.* labels, by state: announced (offered as endpoints), waiting (not running, or not yet healthy), or wrong (cannot be announced).", []string{"state"}, nil)
)

type collector struct{ announcer func() *Announcer }

// NewCollector returns a collector of Docker metrics. Each scrape calls announcer, which may return nil.
func NewCollector(announcer func() *Announcer) prometheus.Collector { return collector{announcer} }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- engineUpDesc
	out <- containersDesc
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	a := c.announcer()
	if a == nil {
		return
	}
	engine := a.Status().Docker
	if engine == nil {
		return
	}
	up := 0.0
	if engine.Connected {
		up = 1
	}
	out <- prometheus.MustNewConstMetric(engineUpDesc, prometheus.GaugeValue, up)
	count := map[string]int{"announced": 0, "waiting": 0, "wrong": 0}
	for _, one := range engine.Containers {
		count[one.State()]++
	}
	for state, n := range count {
		out <- prometheus.MustNewConstMetric(containersDesc, prometheus.GaugeValue, float64(n), state)
	}
}
