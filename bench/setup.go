//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	setupWorkers = 8
	setupWarmUp  = 8 * setupWorkers // connections before the measured ones
	enoughShare  = 0.95             // of the sessions must be resumed
)

// handshake says how clients begin TLS.
type handshake int

const (
	full handshake = iota
	resumed
	postQuantum // full, and X25519MLKEM768 is offered
	onP384      // full, and P-384 is the only group for the key exchange
)

// setup measures the CPU time of the proxy for a connection that is closed after CONNACK.
func setup(kind handshake) measure {
	return func(ctx context.Context, b *bed, s settings) (m report.Measurement, err error) {
		opts := load.SetupOptions{Options: b.client(setupWarmUp, 0), Workers: setupWorkers, Resume: kind == resumed}
		opts.MLKEM, opts.P384 = kind == postQuantum, kind == onP384
		if _, err := b.ask(load.Request{Setup: &opts}); err != nil {
			return m, err
		}
		if err := b.calm(ctx); err != nil {
			return m, err
		}
		opts.Conns = s.setups
		if len(b.ca) == 0 {
			opts.Conns *= 3 // plain connections are cheap
		}
		var result *load.SetupResult
		cost, err := b.meter(func() error {
			reply, err := b.ask(load.Request{Setup: &opts})
			if err != nil {
				return err
			}
			result = reply.Setup
			return b.calm(ctx)
		})
		if err != nil {
			return m, err
		}
		if result.OK == 0 {
			return m, fmt.Errorf("no connection through the proxy: %v", result.Failed)
		}
		m.Connections = result.OK
		m.Value = micros(cost.proxy) / float64(m.Connections)
		m.P50, m.P99 = micros(result.P50), micros(result.P99)
		cost.others(&m)
		if m.Connections < opts.Conns {
			m.Remark("%d of %d connections failed: %v", opts.Conns-m.Connections, opts.Conns, result.Failed)
		}
		checkResumed(&m, kind, result.Resumed)
		if opts.MLKEM && result.MLKEM == 0 {
			m.Note = "fell back to X25519"
		}
		return m, nil
	}
}

// checkResumed marks the measurement if its connections were to resume their sessions, and too few did.
func checkResumed(m *report.Measurement, kind handshake, n int) {
	if share := float64(n) / float64(m.Connections); kind == resumed && share < enoughShare {
		m.Remark("only %.0f %% of the TLS sessions were resumed", 100*share)
	}
}
