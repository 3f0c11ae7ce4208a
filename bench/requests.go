//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/site"
)

// requests measures the CPU time of the proxy per HTTP/1.1 request. Each connection sends the next request when it has a response.
func requests(conns int) measure {
	return func(_ context.Context, b *bed, s settings) (report.Measurement, error) {
		m, err := b.connect(conns, 0)
		if err != nil {
			return m, err
		}
		if _, err := b.ask(load.Request{HTTP: s.warmUp}); err != nil {
			return m, err
		}
		var r *load.RequestResult
		cost, err := b.meter(func() error {
			reply, err := b.ask(load.Request{HTTP: s.callFor})
			r = reply.HTTP
			return err
		})
		if err != nil {
			return m, err
		}
		if r.OK == 0 {
			return m, fmt.Errorf("no request was answered: %v", r.Failed)
		}
		m.Messages = int64(r.OK)
		m.Value = micros(cost.proxy) / float64(r.OK)
		m.Rate = float64(r.OK) / cost.took.Seconds()
		m.P50, m.P99 = micros(r.P50), micros(r.P99)
		cost.shares(&m)
		cost.others(&m)
		if len(r.Failed) > 0 {
			m.Remark("connections failed: %v", r.Failed)
		}
		return m, nil
	}
}

// checkSite adds the number of connections to the endpoints to m.
func (b *bed) checkSite(m *report.Measurement) error {
	var seen site.Stats
	if err := b.sink.ask("stats", &seen); err != nil {
		return fmt.Errorf("site: %w", err)
	}
	m.EndpointConnections = seen.Connections
	return nil
}
