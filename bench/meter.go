//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/bench/process"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/bench/sink"
)

// spent is the CPU time of each process and of the host during the time took.
type spent struct{ proxy, load, sink, host, took time.Duration }

// meter measures the CPU time of work.
func (b *bed) meter(work func() error) (spent, error) {
	before, err := b.clocks()
	if err != nil {
		return spent{}, err
	}
	began := time.Now()
	if err := work(); err != nil {
		return spent{}, err
	}
	took := time.Since(began)
	after, err := b.clocks()
	return spent{proxy: after.proxy - before.proxy, load: after.load - before.load, sink: after.sink - before.sink, host: after.host - before.host, took: took}, err
}

func (b *bed) clocks() (s spent, err error) {
	if s.proxy, err = process.CPU(b.proxy.PID()); err != nil {
		return s, err
	}
	if s.load, err = process.CPU(b.load.pid()); err != nil {
		return s, err
	}
	if s.sink, err = process.CPU(b.sink.pid()); err != nil {
		return s, err
	}
	s.host, err = process.HostCPU()
	return s, err
}

// shares records the CPU time of each process as a share of one core.
func (s spent) shares(m *report.Measurement) {
	m.ProxyCPU = float64(s.proxy) / float64(s.took)
	m.LoadCPU = float64(s.load) / float64(s.took)
	m.SinkCPU = float64(s.sink) / float64(s.took)
}

func (s spent) proxyMillisPerSecond() float64 { return 1000 * s.proxy.Seconds() / s.took.Seconds() }

// maxOthers is the share of one core that other programs can use before a measurement at full speed counts as disturbed. Programs that
// share a core or a cache slow each other down by up to half.
const maxOthers = 0.25

// others marks the measurement if other programs were busy.
func (s spent) others(m *report.Measurement) {
	share := float64(s.host-s.proxy-s.load-s.sink) / float64(s.took)
	if share > maxOthers {
		m.Disturbed = true
		m.Remark("other programs used %.0f %% of a core: too high", 100*share)
	}
}

// saturated is the share of its core that a proxy must use at its limit. With less it has waited for the generator.
const saturated = 0.9

// checkSaturated marks the measurement if the proxy was not at its limit.
func checkSaturated(m *report.Measurement) {
	if m.ProxyCPU < saturated {
		m.Remark("the proxy used only %.0f %% of its core: too low", 100*m.ProxyCPU)
	}
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

const (
	calmWithin = 5 * time.Second
	calmWindow = 50 * time.Millisecond
	calmShare  = 0.01 // of one core; an idle proxy uses less
)

// calm waits until the sink has no connections and the proxy is idle.
func (b *bed) calm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, calmWithin)
	defer cancel()
	last, err := process.CPU(b.proxy.PID())
	if err != nil {
		return err
	}
	for {
		if err := pause(ctx, calmWindow); err != nil {
			return fmt.Errorf("the proxy still had connections or was busy %s after the last was closed", calmWithin)
		}
		now, err := process.CPU(b.proxy.PID())
		if err != nil {
			return err
		}
		var seen sink.Stats
		if err := b.sink.ask("stats", &seen); err != nil {
			return fmt.Errorf("sink: %w", err)
		}
		if seen.Open == 0 && float64(now-last) <= calmShare*float64(calmWindow) {
			return nil
		}
		last = now
	}
}
