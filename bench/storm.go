//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
)

const (
	stormConns   = 8000
	witnesses    = 500  // clients that are connected before the storm
	witnessRate  = 1000 // round trips a second, over all of them
	witnessedFor = 2 * time.Second
)

// storm measures how long a fleet needs to return.
func storm(kind handshake) measure {
	return func(_ context.Context, b *bed, _ settings) (m report.Measurement, err error) {
		var result *load.StormResult
		cost, err := b.meter(func() (err error) {
			result, err = b.storm(b.load, kind)
			return err
		})
		if err != nil {
			return m, err
		}
		m.Value, m.Connections = result.P99.Seconds(), result.OK
		cost.shares(&m)
		cost.others(&m)
		if len(result.Failed) > 0 {
			m.Remark("failed attempts: %v", result.Failed)
		}
		checkResumed(&m, kind, result.Resumed)
		return m, nil
	}
}

func (b *bed) storm(generator *child, kind handshake) (*load.StormResult, error) {
	opts := load.StormOptions{Options: b.client(stormConns, 0), Resume: kind == resumed, Timeout: 10 * time.Second, Pause: time.Second, GiveUp: time.Minute}
	reply, err := generator.generate(load.Request{Storm: &opts})
	if err == nil && reply.Storm.P99 == 0 {
		err = fmt.Errorf("only %d of %d clients have connected: %v", reply.Storm.OK, stormConns, reply.Storm.Failed)
	}
	return reply.Storm, err
}

// stormLatency measures what the beginning of a storm does to the messages of connected clients.
func stormLatency(ctx context.Context, b *bed, s settings) (report.Measurement, error) {
	m, err := b.connect(witnesses, 0)
	if err != nil {
		return m, err
	}
	if err := b.startCrowd(ctx); err != nil {
		return m, err
	}
	if _, err := b.witness(s.warmUp); err != nil {
		return m, err
	}
	stormed := make(chan error, 1)
	go func() {
		result, err := b.storm(b.crowd, full)
		if err == nil && result.P99 < witnessedFor {
			m.Remark("the storm was over after %s, before the messages", result.P99.Round(time.Millisecond))
		}
		stormed <- err
	}()
	var r *load.RunResult
	cost, err := b.meter(func() (err error) {
		r, err = b.witness(witnessedFor)
		return err
	})
	if err := errors.Join(err, <-stormed); err != nil {
		return m, err
	}
	m.Value, m.P50, m.P99, m.LateP99 = micros(r.P99)/1000, micros(r.P50), micros(r.P99), micros(r.LateP99)
	cost.shares(&m)
	checkSaturated(&m)
	checkLost(&m, r)
	return m, nil
}

// startCrowd starts a second generator for the load that disturbs the witnesses. It shares their core, but must not delay them itself.
func (b *bed) startCrowd(ctx context.Context) error {
	err := process.OtherCores.Start(func() (err error) {
		b.crowd, err = startChild(ctx, "crowd")
		return err
	})
	if err != nil {
		return err
	}
	if _, err := b.crowd.generate(load.Request{Close: true}); err != nil { // It responds when it has prepared its memory.
		return err
	}
	return process.Yield(b.crowd.pid())
}

// witness exchanges messages over the connections of the first generator.
func (b *bed) witness(d time.Duration) (*load.RunResult, error) {
	b.seed++
	reply, err := b.ask(load.Request{Run: &load.RunOptions{Rate: witnessRate, For: d, MinPayload: 64, MaxPayload: 256, Seed: b.seed, Grace: 10 * time.Second}})
	return reply.Result, err
}
