package gossip

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	membersDesc = prometheus.NewDesc("mqedge_gossip_members",
		"Gossip members that are alive, including this process.", nil, nil)
	announcementsDesc = prometheus.NewDesc("mqedge_gossip_announcements",
		"Endpoints that gossip members announce, by service. An endpoint that two members announce counts twice.", []string{"service"}, nil)
	suspectedDesc = prometheus.NewDesc("mqedge_gossip_suspected",
		"Endpoints that are still in use, although every gossip member that announced them is stopped, dead or unreachable.",
		[]string{"service"}, nil)
	recordsDesc = prometheus.NewDesc("mqedge_gossip_facts",
		"Records that the gossip members share with each other, such as drains and health reports, by kind.", []string{"kind"}, nil)
	refusedDesc = prometheus.NewDesc("mqedge_gossip_refused_total",
		"Gossip data from other members that this member refused, by reason, such as a wrong key.", []string{"reason"}, nil)
	bytesDesc = prometheus.NewDesc("mqedge_gossip_bytes_total",
		"Bytes of gossip, by direction: in (from other members) or out (to other members).", []string{"direction"}, nil)
)

type collector struct {
	node  func() *Node
	kinds []string
}

// NewCollector returns a collector that calls node at each scrape, and reports nothing if the result is nil. Shared records are counted by
// the given kinds. All other kinds count as "other", because members may invent any number of them.
func NewCollector(node func() *Node, kinds ...string) prometheus.Collector {
	return collector{node, kinds}
}

func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{membersDesc, announcementsDesc, suspectedDesc, recordsDesc, refusedDesc, bytesDesc} {
		out <- d
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	n := c.node()
	if n == nil {
		return
	}
	s := n.Stats()
	out <- prometheus.MustNewConstMetric(membersDesc, prometheus.GaugeValue, float64(s.Members))
	for service, n := range s.Announcements {
		out <- prometheus.MustNewConstMetric(announcementsDesc, prometheus.GaugeValue, float64(n), service)
	}
	for service, n := range s.Suspected {
		out <- prometheus.MustNewConstMetric(suspectedDesc, prometheus.GaugeValue, float64(n), service)
	}
	for kind, n := range c.byKind(s.Facts) {
		out <- prometheus.MustNewConstMetric(recordsDesc, prometheus.GaugeValue, float64(n), kind)
	}
	for reason, n := range s.Refused {
		out <- prometheus.MustNewConstMetric(refusedDesc, prometheus.CounterValue, float64(n), reason)
	}
	out <- prometheus.MustNewConstMetric(bytesDesc, prometheus.CounterValue, float64(s.BytesIn), "in")
	out <- prometheus.MustNewConstMetric(bytesDesc, prometheus.CounterValue, float64(s.BytesOut), "out")
}

func (c collector) byKind(counts map[string]int) map[string]int {
	out := make(map[string]int)
	for _, kind := range c.kinds {
		out[kind] = 0
	}
	for kind, n := range counts {
		if !slices.Contains(c.kinds, kind) {
			kind = "other"
		}
		out[kind] += n
	}
	return out
}
