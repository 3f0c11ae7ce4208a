//go:build linux

package main

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	quietCores   = 32
	quietDevices = 3000
	quietTimeout = 20 * time.Second // All devices must connect within this time.
	quietWarmUp  = 2 * time.Second
	quietWindow  = 10 * time.Second // Even the lowest rate gives 1,000 messages in this time.
)

// quietFleet measures the CPU time and the wake-ups of the proxy per message, when many devices send few messages.
func quietFleet(rate float64) measure {
	return func(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
		m, err := b.connectFleet(ctx, s.settle)
		if err != nil {
			return m, err
		}
		if _, err := b.publish(rate, quietWarmUp, b.seed); err != nil {
			return m, err
		}
		err = b.meterWakeUps(ctx, &m, func() error { return b.meterMessages(&m, rate, quietWindow) })
		return m, err
	}
}

// meterWakeUps calls work, which must count its messages in m. It adds the wake-ups per message and the loops in use.
func (b *bed) meterWakeUps(ctx context.Context, m *report.Measurement, work func() error) error {
	before, err := process.WakeUps(b.proxy.PID())
	if err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	after, err := process.WakeUps(b.proxy.PID())
	if err != nil {
		return err
	}
	m.WakeUps = float64(after-before) / float64(m.Messages)
	if b.proxy.AdminAddr != "" { // The scrape comes last, so that its garbage is not collected during the measurement.
		m.LoopsInUse, _, err = countLoops(ctx, b.proxy.AdminAddr)
	}
	return err
}

// connectFleet returns when the devices have been silent for a while. They connect in a storm, because mqedge would otherwise gather them
// in two loops.
func (b *bed) connectFleet(ctx context.Context, silence time.Duration) (m report.Measurement, err error) {
	opts := load.StormOptions{Options: b.client(quietDevices, 0), Timeout: quietTimeout, Pause: time.Second, GiveUp: quietTimeout}
	reply, err := b.ask(load.Request{Storm: &opts})
	if err != nil {
		return m, err
	}
	if err := connected(&m, quietDevices, &reply.Storm.Outcome); err != nil {
		return m, err
	}
	return m, pause(ctx, silence)
}
