//go:build linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	dayDevices    = 9000
	dayKeepalive  = 60               // Seconds. The devices publish more often, so they never need to ping.
	dayPeriod     = 30 * time.Second // Each device publishes once in this time, which is also how long the measurement lasts.
	dayReconnects = 10 * int(dayPeriod/time.Second)
	dayLoginTime  = 300 * time.Millisecond // As on a real network, some login is then nearly always in progress.
)

// ordinaryDay measures the CPU time per second and the memory of a proxy whose devices publish now and then, while a few reconnect.
func ordinaryDay(ctx context.Context, b *bed, s settings) (m report.Measurement, err error) {
	if err := b.calm(ctx); err != nil { // Workers that are still starting would count as memory for devices.
		return m, err
	}
	before, err := process.PSS(b.proxy.PID())
	if err != nil {
		return m, err
	}
	opts := load.FleetOptions{
		Options: b.client(dayDevices, idlePublish), Period: dayPeriod, Payload: idlePublish,
		Reconnects: dayReconnects, LoginTime: dayLoginTime, Seed: b.seed,
	}
	opts.Keepalive = dayKeepalive
	reply, err := b.ask(load.Request{Fleet: &opts})
	if err != nil {
		return m, err
	}
	if err := connected(&m, dayDevices, reply.Outcome); err != nil {
		return m, err
	}
	if _, err := b.ask(load.Request{RunFleet: s.settle}); err != nil {
		return m, err
	}
	if err := b.meterWakeUps(ctx, &m, func() error { return b.meterPeriod(&m) }); err != nil {
		return m, err
	}
	after, err := process.PSS(b.proxy.PID())
	m.Memory = float64(after-before) / 1024 / float64(m.Connections)
	return m, err
}

// meterPeriod runs the fleet for one period, and adds the CPU time per second and the latency to m.
func (b *bed) meterPeriod(m *report.Measurement) error {
	var r *load.FleetResult
	cost, err := b.meter(func() error {
		reply, err := b.ask(load.Request{RunFleet: dayPeriod})
		r = reply.Fleet
		return err
	})
	if err != nil {
		return err
	}
	if r.Acknowledged == 0 {
		return errors.New("no message was acknowledged")
	}
	m.Messages = 2 * r.Acknowledged
	m.Value = cost.proxyMillisPerSecond()
	m.P50, m.P99 = micros(r.P50), micros(r.P99)
	cost.shares(m)
	late(m, r.LateP99)
	if len(r.Failed) > 0 {
		m.Remark("messages or reconnects failed: %v", r.Failed)
	}
	if want := r.Reconnected / 2; r.Resumed < want {
		m.Remark("only %d of %d tickets were accepted", r.Resumed, want)
	}
	return nil
}
