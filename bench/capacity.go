//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/sink"
)

const (
	capacityConns = 4000
	capacityBound = 10 * time.Millisecond // for the 99th percentile of round trips
	capacityStep  = time.Second
	lowestRate    = 20_000 // messages a second
)

// capacity measures the highest rate of messages that the proxy relays in time. If every message came back, the generator and the sink
// would have as much work as the proxy. So only those of the witnesses do, and the others end at the sink.
func capacity(ctx context.Context, b *bed, _ settings) (report.Measurement, error) {
	m, err := b.connect(witnesses, 0)
	if err != nil {
		return m, err
	}
	if err := b.startCrowd(ctx); err != nil {
		return m, err
	}
	opts := b.client(capacityConns-witnesses, 0)
	reply, err := b.crowd.generate(load.Request{Connect: &opts})
	if err != nil {
		return m, err
	}
	reply.Outcome.OK += m.Connections
	if err := connected(&m, capacityConns, reply.Outcome); err != nil {
		return m, err
	}
	var sent int64
	limited := false // At the latest failure, the proxy was in time but the generator was not.
	rate, err := highestRate(func(rate float64) (bool, error) {
		crowd, witnessed, err := b.flood(rate)
		if err != nil {
			return false, err
		}
		sent += crowd.Sent + witnessed.Sent
		if err := b.awaitPublishes(ctx, sent); err != nil {
			return false, err
		}
		inTime := witnessed.P99 < capacityBound && witnessed.Received == witnessed.Due && crowd.Sent == crowd.Due
		// A crowd that is late sends bursts, which only makes it harder. But its rate is too low once it cannot catch up.
		if !inTime || crowd.LateP99 > capacityStep/20 {
			limited = inTime
			return false, nil
		}
		m.P50, m.P99, m.LateP99 = micros(witnessed.P50), micros(witnessed.P99), micros(crowd.LateP99)
		return true, nil
	})
	if m.Value = rate / 1000; limited {
		m.Remark("the generator was the limit: too low")
	}
	return m, err
}

// flood sends messages at a rate for one step. The round trip of a witness counts as two.
func (b *bed) flood(rate float64) (crowd, witnessed *load.RunResult, err error) {
	opts := load.RunOptions{Rate: rate - 2*witnessRate, For: capacityStep, MinPayload: 64, MaxPayload: 256, Seed: b.seed, Grace: 10 * time.Second, OneWay: true}
	done := make(chan error, 1)
	go func() {
		reply, err := b.crowd.generate(load.Request{Run: &opts})
		crowd = reply.Result
		done <- err
	}()
	witnessed, err = b.witness(capacityStep)
	err = errors.Join(err, <-done)
	return crowd, witnessed, err
}

// awaitPublishes waits until the sink has got n messages in all, so that none is lost, and none is left for the next step.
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

// highestRate returns the highest rate that passes, to within 5 %. A rate has failed after two attempts, because a single pause of the
// host can spoil one.
func highestRate(passes func(rate float64) (bool, error)) (float64, error) {
	passed, failed := 0.0, math.Inf(1)
	for rate := float64(lowestRate); failed > passed*1.05; rate = min(passed*1.4, math.Sqrt(passed*failed)) {
		ok, err := passes(rate)
		if err == nil && !ok {
			ok, err = passes(rate)
		}
		switch {
		case err != nil:
			return 0, err
		case ok:
			passed = rate
		case passed == 0:
			return 0, fmt.Errorf("not even %.0f messages a second were relayed in time", rate)
		default:
			failed = rate
		}
	}
	return passed, nil
}
