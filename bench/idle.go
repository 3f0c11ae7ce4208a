//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	idlePublish = 200 // size of the only message, in bytes

	// silence precedes measurements of CPU time. It lets a proxy finish what it does after a burst of connections.
	silence = 6 * time.Second
)

// connectIdle opens connections that exchange CONNECT and one PUBLISH, and returns when they have been silent for a while.
func (b *bed) connectIdle(ctx context.Context, s settings, silence time.Duration) (report.Measurement, error) {
	m, err := b.connect(s.idleConns, idlePublish)
	if err != nil {
		return m, err
	}
	return m, pause(ctx, silence)
}

// checkAlive adds connections that do not answer the probe, a PINGREQ or another call, to m.
func (b *bed) checkAlive(m *report.Measurement, probe load.Request) error {
	alive, err := b.ask(probe)
	if err != nil {
		return err
	}
	if alive.Outcome.OK < m.Connections {
		m.Remark("%d of %d idle connections were dead afterwards: %v", m.Connections-alive.Outcome.OK, m.Connections, alive.Outcome.Failed)
	}
	return nil
}

// idle measures the memory of the proxy per idle connection.
func idle(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
	before, err := process.PSS(b.proxy.PID())
	if err != nil {
		return report.Measurement{}, err
	}
	m, err := b.connectIdle(ctx, s, s.settle)
	if err != nil {
		return m, err
	}
	after, err := process.PSS(b.proxy.PID())
	if err != nil {
		return m, err
	}
	m.Value = float64(after-before) / 1024 / float64(m.Connections)
	err = b.checkAlive(&m, load.Request{Ping: true})
	return m, err
}

// idleCPU measures the CPU time per second of a proxy whose clients are all idle.
func idleCPU(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
	m, err := b.connectIdle(ctx, s, silence)
	if err != nil {
		return m, err
	}
	cost, err := b.meter(func() error { return pause(ctx, s.window) })
	if err != nil {
		return m, err
	}
	m.Value = cost.proxyMillisPerSecond()
	err = b.checkAlive(&m, load.Request{Ping: true})
	return m, err
}

// broadcast measures the CPU time of the proxy per client when the sink sends one message to all idle clients.
func broadcast(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
	m, err := b.connectIdle(ctx, s, silence)
	if err != nil {
		return m, err
	}
	var outcome *load.Outcome
	cost, err := b.meter(func() error {
		reply, err := b.ask(load.Request{Broadcast: idlePublish})
		outcome = reply.Outcome
		return err
	})
	if err != nil {
		return m, err
	}
	if outcome.OK < m.Connections {
		return m, fmt.Errorf("%d of %d clients did not get the message: %v", m.Connections-outcome.OK, m.Connections, outcome.Failed)
	}
	m.Messages = int64(outcome.OK)
	m.Value = micros(cost.proxy) / float64(m.Messages)
	cost.shares(&m)
	return m, nil
}
