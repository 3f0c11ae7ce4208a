//go:build linux

package main

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/overload"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	callCapacity  = 3 * overload.ServerCapacity // Calls per second of the three endpoints of a bed.
	loginCapacity = callCapacity / overload.LoginCalls
	fewLogins     = 10 // Per second, so that the window has more than 100.

	overloadWarmUp = 8 * time.Second // It is longer than EMQX's deadline, so that the queues are full.
	overloadWindow = 12 * time.Second
	pauseAfter     = 3 * time.Second
	pauseFor       = 2 * time.Second

	fleetSize    = 1640 // The servers need 30 s for their logins.
	fleetTimeout = 2 * time.Minute

	// maxLateArrival is small against the time of a call. A generator that is later shows that the host also delayed the servers.
	maxLateArrival = 20 * time.Millisecond
)

// tooManyLogins measures how much of the servers' capacity serves logins that succeed. It counts their answered calls, because a proxy that
// drops notifications would otherwise reach several times the capacity.
func tooManyLogins(_ context.Context, b *bed, _ settings) (report.Measurement, error) {
	m, r, err := b.callBusyServers(overload.Options{Logins: 3 * loginCapacity, WarmUp: overloadWarmUp, For: overloadWindow})
	if err != nil {
		return m, err
	}
	m.Value = 100 * float64(r.UsefulCalls) / (callCapacity * overloadWindow.Seconds())
	m.Shares["logins accepted"] = percent(r.Accepted, r.Logins)
	return m, nil
}

// returningFleet measures the time until 90 % of a fleet is back. Its devices arrive as in tooManyLogins, but try again.
func returningFleet(_ context.Context, b *bed, _ settings) (report.Measurement, error) {
	m, r, err := b.callBusyServers(overload.Options{Logins: 3 * loginCapacity, Fleet: fleetSize, For: fleetTimeout})
	if err != nil {
		return m, err
	}
	m.Value = r.FleetTook.Seconds()
	m.Shares = map[string]float64{"devices back": percent(r.Accepted, fleetSize), "their logins complete": percent(r.Complete, r.Accepted)}
	if r.FleetTook == fleetTimeout {
		m.Remark("the fleet was not back when the measurement ended")
	}
	return m, nil
}

// tooManyMessages measures the share of logins that succeed while messages overload the servers.
func tooManyMessages(_ context.Context, b *bed, _ settings) (report.Measurement, error) {
	m, r, err := b.callBusyServers(overload.Options{Logins: fewLogins, Messages: 2 * callCapacity, WarmUp: overloadWarmUp, For: overloadWindow})
	if err != nil {
		return m, err
	}
	m.Value = percent(r.Accepted, r.Logins)
	m.Shares["messages answered"] = percent(r.AnsweredMessages, r.Messages)
	return m, nil
}

// pausedServers measures the share of logins that fail if busy servers pause once.
func pausedServers(ctx context.Context, b *bed, _ settings) (report.Measurement, error) {
	paused := make(chan error, 1)
	go func() { paused <- b.pauseServers(ctx) }()
	m, r, err := b.callBusyServers(overload.Options{Logins: 0.85 * loginCapacity, For: overloadWarmUp + overloadWindow})
	m.Value = percent(r.Logins-r.Accepted, r.Logins)
	return m, errors.Join(err, <-paused)
}

func (b *bed) pauseServers(ctx context.Context) error {
	if err := pause(ctx, pauseAfter); err != nil {
		return err
	}
	return b.sink.ask("pause", new(struct{}))
}

// callBusyServers applies a load and starts a measurement with the result.
func (b *bed) callBusyServers(opts overload.Options) (m report.Measurement, r overload.Result, err error) {
	opts.Addr, opts.Seed = b.proxy.Addr, b.seed
	var reply load.Reply
	cost, err := b.meter(func() (err error) {
		reply, err = b.ask(load.Request{Overload: &opts})
		return err
	})
	if err != nil {
		return m, r, err
	}
	r = *reply.Overload
	cost.shares(&m)
	m.P50, m.P99, m.LateP99 = micros(r.P50), micros(r.P99), micros(r.LateP99)
	m.Shares = map[string]float64{"logins complete": percent(r.Complete, r.Logins)}
	if r.LateP99 > maxLateArrival {
		m.Disturbed = true
		m.Remark("the generator was late by %s (p99), because the host was busy with other work", r.LateP99.Round(time.Millisecond))
	}
	return m, r, nil
}

func percent(part, all int) float64 { return 100 * float64(part) / float64(max(all, 1)) }
