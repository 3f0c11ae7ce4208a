//go:build linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	grace = 2 * time.Second // maximum wait for the last messages

	// tolerance bounds the generator's delay (p99). A late generator sends bursts, which are cheaper to relay than single messages, so
	// that the result would be too good.
	tolerance = 5 * time.Millisecond
)

// messages measures the CPU time of the proxy per message. A PUBLISH to the sink is one message, and its return another. The rate includes
// both, over all connections.
func messages(rate float64, conns int) measure {
	return func(_ context.Context, b *bed, s settings) (report.Measurement, error) {
		m, err := b.connect(conns, 0)
		if err != nil {
			return m, err
		}
		if _, err := b.publish(rate, s.warmUp, b.seed); err != nil {
			return m, err
		}
		err = b.meterMessages(&m, rate, s.window)
		return m, err
	}
}

// publish lets the connected clients exchange messages with the sink. The sender of each is chosen at random.
func (b *bed) publish(rate float64, d time.Duration, seed uint64) (*load.RunResult, error) {
	run := load.RunOptions{Rate: rate / 2, For: d, MinPayload: 64, MaxPayload: 256, Seed: seed, Grace: grace}
	reply, err := b.ask(load.Request{Run: &run})
	return reply.Result, err
}

// meterMessages publishes for the time of window, and adds the CPU time per message and the latency to m.
func (b *bed) meterMessages(m *report.Measurement, rate float64, window time.Duration) error {
	var r *load.RunResult
	cost, err := b.meter(func() (err error) {
		r, err = b.publish(rate, window, b.seed+1)
		return err
	})
	if err != nil {
		return err
	}
	if r.Received == 0 {
		return errors.New("no message came back")
	}
	m.Messages = 2 * r.Received
	m.Value = micros(cost.proxy) / float64(m.Messages)
	m.P50, m.P99 = micros(r.P50), micros(r.P99)
	cost.shares(m)
	checkLost(m, r)
	late(m, r.LateP99)
	return nil
}

// checkLost marks the measurement if messages did not come back.
func checkLost(m *report.Measurement, r *load.RunResult) {
	if lost := r.Due - r.Received; lost > 0 {
		m.Remark("lost %d of %d messages %v", lost, r.Due, r.Failed)
	}
}

// late records the generator's delay (p99), and marks the measurement if it is too long.
func late(m *report.Measurement, p99 time.Duration) {
	m.LateP99 = micros(p99)
	if p99 > tolerance {
		m.Disturbed = true
		m.Remark("the generator was late by %s (p99), because the host was busy with other work: too low, and the latency too high", p99.Round(time.Microsecond))
	}
}
