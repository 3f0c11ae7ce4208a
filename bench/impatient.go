//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	// overloadFactor is how many times longer the handshakes of the fleet need than a client waits.
	overloadFactor = 6
	// patientConns is how many clients measure the full rate. They fit into the accept queue of every proxy, so none repeats its SYN.
	patientConns = 3000
	// maxSlowdown ends the storm of a proxy that collapses: no attempt begins after so many times what the full rate would need.
	maxSlowdown = 2
)

// impatientStorm measures how much of its full connect rate a proxy keeps when clients give up and try again. Their patience follows from
// that rate, so every proxy on every host is equally overloaded.
func impatientStorm(ctx context.Context, b *bed, _ settings) (m report.Measurement, err error) {
	fullRate, err := b.fullConnectRate(ctx, &m)
	if err != nil {
		return m, err
	}
	result, err := b.meterStorm(impatientFleet(b.client(stormConns, 0), fullRate), &m)
	if err != nil {
		return m, err
	}
	m.Value = 100 * connectRate(result) / fullRate
	m.Connections = result.OK
	if m.Connections < stormConns {
		m.Note = "not all clients returned"
	}
	return m, nil
}

// impatientFleet returns the storm that overloads a proxy with this rate, in connections a second. The clients are out of step, as real
// ones are. Otherwise all would pause together, and the proxy would have nothing to do.
func impatientFleet(clients load.Options, fullRate float64) load.StormOptions {
	needed := time.Duration(float64(clients.Conns) / fullRate * float64(time.Second))
	patience := needed / overloadFactor
	return load.StormOptions{
		Options: clients, Timeout: patience, GiveUp: maxSlowdown * needed,
		Spread: patience, Pause: patience / 6, Jitter: patience / 3,
		Delay: patience / 15, // Without a round trip, even a client that is served in its last moment would connect.
	}
}

// fullConnectRate returns how many patient clients the proxy connects in a second. It leaves the proxy idle.
func (b *bed) fullConnectRate(ctx context.Context, m *report.Measurement) (float64, error) {
	opts := load.StormOptions{Options: b.client(patientConns, 0), Timeout: time.Minute, Pause: time.Second, GiveUp: time.Minute}
	result, err := b.meterStorm(opts, m)
	if err != nil {
		return 0, err
	}
	if len(result.Failed) > 0 {
		return 0, fmt.Errorf("the full rate is unknown, because attempts of patient clients have failed: %v", result.Failed)
	}
	if _, err := b.ask(load.Request{Close: true}); err != nil {
		return 0, err
	}
	return connectRate(result), b.calm(ctx)
}

// meterStorm runs a storm. It records the use of the processors in m, and marks m if other programs were busy.
func (b *bed) meterStorm(opts load.StormOptions, m *report.Measurement) (*load.StormResult, error) {
	var reply load.Reply
	cost, err := b.meter(func() (err error) {
		reply, err = b.ask(load.Request{Storm: &opts})
		return err
	})
	if err != nil {
		return nil, err
	}
	cost.shares(m)
	cost.others(m)
	return reply.Storm, nil
}

// connectRate returns the connections a second.
func connectRate(r *load.StormResult) float64 { return float64(r.OK) / r.Took.Seconds() }
