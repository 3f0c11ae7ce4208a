package peers

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

const (
	healthInterval      = 2 * time.Second
	seenWithin          = 30 * time.Second // Older observations do not count.
	reportTTL           = 30 * time.Second
	repeatAfter         = 10 * time.Second // An unchanged report is written again after this time.
	minProbeInterval    = 10 * time.Second // The minimum time between two probes of one endpoint.
	maxConcurrentProbes = 8
)

// health exchanges health reports with other edges. If they agree that an endpoint fails and this edge has not used it lately, it probes
// the endpoint itself. Reports of others alone take nothing out of use: see [balancer.Pool.Corroborate].
type health struct {
	node          *gossip.Node
	upstreams     map[string]Upstream
	sent          map[string]sentReport // By upstream.
	lastProbe     map[intent.Place]time.Time
	probeSlots    chan struct{}
	runningProbes sync.WaitGroup
	results       *prometheus.CounterVec
	log           *slog.Logger
}

type sentReport struct {
	value []byte
	at    time.Time
}

func (s *State) shareHealth(ctx context.Context, node *gossip.Node, upstreams map[string]Upstream) {
	h := &health{
		node: node, upstreams: upstreams, results: s.probes, log: s.options.Log,
		sent: make(map[string]sentReport), lastProbe: make(map[intent.Place]time.Time), probeSlots: make(chan struct{}, maxConcurrentProbes),
	}
	defer h.runningProbes.Wait()
	for ctx.Err() == nil {
		h.exchange(ctx, time.Now())
		beat.Sleep(ctx, healthInterval)
	}
}

func (h *health) exchange(ctx context.Context, now time.Time) {
	reports := activeRecords(h.node.Records(), KindHealth)
	alive := make(map[string]bool)
	if len(reports) > 0 {
		for _, m := range h.node.Members() {
			alive[m.Name] = m.Alive
		}
	}
	maps.DeleteFunc(h.lastProbe, func(_ intent.Place, at time.Time) bool { return now.Sub(at) >= minProbeInterval })
	for name, up := range h.upstreams {
		others := reportsOn(name, h.node.Name(), reports, alive)
		seen := up.Pool.HealthReports(seenWithin)
		h.report(name, encodeReport(seen, others), now)
		if len(others) >= minFailing {
			h.probeSuspects(ctx, name, seen, others, now)
		}
	}
}

// report shares a report that is new or about to expire. An empty value deletes the previous report.
func (h *health) report(upstream string, value []byte, now time.Time) {
	before, key := h.sent[upstream], reportKey(upstream, h.node.Name())
	stillEmpty := len(value) == 0 && before.value == nil
	sentRecently := bytes.Equal(value, before.value) && now.Sub(before.at) < repeatAfter
	var err error
	switch {
	case stillEmpty, sentRecently:
	case len(value) == 0:
		delete(h.sent, upstream)
		_, err = h.node.Records().Write(records.Record{Kind: KindHealth, Key: key, Deleted: true}, now)
	default:
		h.sent[upstream] = sentReport{value, now}
		_, err = h.node.Records().Write(records.Record{Kind: KindHealth, Key: key, Value: value, Until: now.Add(reportTTL)}, now)
	}
	if err != nil { // The other edges then find out for themselves.
		h.log.Debug("cannot share a health report with other edges", "upstream", upstream, "error", err)
	}
}

// probeSuspects probes the endpoints that others report as failing and that this edge knows nothing recent about.
func (h *health) probeSuspects(ctx context.Context, upstream string, seen []balancer.HealthReport, others []healthReport, now time.Time) {
	addrs := make([]string, len(seen))
	known := make(map[string]bool)
	for i, o := range seen {
		addrs[i] = o.Addr
		known[o.Addr] = o.Good || o.Bad
	}
	for _, addr := range suspects(addrs, others) {
		e := intent.Place{Upstream: upstream, Address: addr}
		if _, probed := h.lastProbe[e]; probed || known[addr] {
			continue
		}
		select {
		case h.probeSlots <- struct{}{}:
		default:
			return // The next exchange continues.
		}
		h.lastProbe[e] = now
		h.runningProbes.Go(func() {
			defer func() { <-h.probeSlots }()
			h.probe(ctx, e)
		})
	}
}

func (h *health) probe(ctx context.Context, e intent.Place) {
	up := h.upstreams[e.Upstream]
	err := up.Probe(ctx, e.Address)
	if ctx.Err() != nil {
		return // The probe was interrupted.
	}
	result := "ok"
	if err != nil {
		result = "failed"
	}
	h.results.WithLabelValues(result).Inc()
	up.Pool.Corroborate(e.Address, err)
}
