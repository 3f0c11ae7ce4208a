//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/sink"
)

const capacityConns = 4000

// capacity measures the rate of messages that the proxy sustains with one core, and the round trip at that rate.
func capacity(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
	m, err := b.connect(capacityConns, 0)
	if err != nil {
		return m, err
	}
	opts := load.SaturateOptions{For: s.warmUp, MinPayload: 64, MaxPayload: 256, Seed: b.seed}
	warmUp, err := b.ask(load.Request{Saturate: &opts})
	if err != nil {
		return m, err
	}
	opts.For = 2 * s.window
	var r *load.SaturateResult
	cost, err := b.meter(func() error {
		reply, err := b.ask(load.Request{Saturate: &opts})
		r = reply.Saturate
		return err
	})
	if err != nil {
		return m, err
	}
	m.Value, m.Messages = r.Rate/1000, r.Sent
	m.P50, m.P99 = micros(r.P50), micros(r.P99)
	cost.shares(&m)
	cost.others(&m)
	checkSaturated(&m)
	return m, b.awaitPublishes(ctx, warmUp.Saturate.Sent+r.Sent)
}

// awaitPublishes waits until the sink has got n messages in all, which shows that none was lost.
func (b *bed) awaitPublishes(ctx context.Context, n int64) error {
	ctx, cancel := context.WithTimeout(ctx, calmWithin)
	defer cancel()
	for {
		var seen sink.Stats
		if err := b.sink.ask("stats", &seen); err != nil || seen.Publishes >= n {
			return err
		}
		if pause(ctx, calmWindow) != nil {
			return fmt.Errorf("the sink has got only %d of %d messages", seen.Publishes, n)
		}
	}
}
