//go:build linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/stats"
)

const (
	burstSettle  = time.Minute // from the beginning of the burst until the first sample
	burstSamples = 10          // a second apart, because the memory of a busy Go program rises and falls
	burstMessage = 30 * time.Second
)

// afterBurst measures the memory of the proxy per client a minute after all clients have connected at once. The proxy never becomes
// quiet: each client exchanges a message every burstMessage on average, and churn clients a second are replaced.
func afterBurst(churn float64) measure {
	return func(ctx context.Context, b *bed, s settings) (m report.Measurement, err error) {
		before, err := process.PSS(b.proxy.PID())
		if err != nil {
			return m, err
		}
		opts := load.SoakOptions{Options: b.client(s.idleConns, 0), For: burstSettle + burstSamples*time.Second, Churn: churn, Every: burstMessage}
		var reply load.Reply
		soaked := make(chan error, 1)
		go func() {
			var err error
			reply, err = b.ask(load.Request{Soak: &opts})
			soaked <- err
		}()
		after, err := b.settledMemory(ctx)
		if err := errors.Join(err, <-soaked); err != nil {
			return m, err
		}
		m.Connections = s.idleConns
		m.Value = (after - float64(before)) / 1024 / float64(m.Connections)
		if len(reply.Soak.Failed) > 0 {
			m.Remark("connections or messages failed: %v", reply.Soak.Failed)
		}
		return m, nil
	}
}

// settledMemory waits for burstSettle, and then returns the median of the proxy's memory.
func (b *bed) settledMemory(ctx context.Context) (float64, error) {
	var samples []float64
	for wait := burstSettle; len(samples) < burstSamples; wait = time.Second {
		if err := pause(ctx, wait); err != nil {
			return 0, err
		}
		memory, err := process.PSS(b.proxy.PID())
		if err != nil {
			return 0, err
		}
		samples = append(samples, float64(memory))
	}
	return stats.Median(samples), nil
}
