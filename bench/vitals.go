//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/process"
)

// vitals are the resources of mqedge that must not leak.
type vitals struct {
	connections, goroutines, fds int
	pss                          int64
}

// back reports whether resources are as at the beginning. It ignores memory, because Go keeps some for later.
func (v vitals) back(beginning vitals) bool {
	return v.connections == 0 && v.goroutines <= beginning.goroutines+soakSlack && v.fds <= beginning.fds+soakSlack
}

func (v vitals) highest(other vitals) vitals {
	return vitals{
		connections: max(v.connections, other.connections), goroutines: max(v.goroutines, other.goroutines),
		fds: max(v.fds, other.fds), pss: max(v.pss, other.pss),
	}
}

// readVitals reads metrics of mqedge and values of the kernel.
func readVitals(ctx context.Context, p *peers.Process) (v vitals, err error) {
	text, err := scrape(ctx, p.AdminAddr)
	if err != nil {
		return v, err
	}
	if v.goroutines, err = gauge(text, "go_goroutines"); err != nil {
		return v, err
	}
	if v.connections, err = gauge(text, "mqedge_connections_active"); err != nil {
		return v, err
	}
	if v.fds, err = process.FDs(p.PID()); err != nil {
		return v, err
	}
	v.pss, err = process.PSS(p.PID())
	return v, err
}

// watch writes a table of the vitals during a soak.
type watch struct {
	bed *bed
	out io.Writer
}

func (w *watch) begin(ctx context.Context) (vitals, error) {
	if err := w.bed.calm(ctx); err != nil {
		return vitals{}, err
	}
	now, err := readVitals(ctx, w.bed.proxy)
	if err != nil {
		return now, err
	}
	fmt.Fprint(w.out, "| time | connections | goroutines | files | PSS MiB |\n|---|---|---|---|---|\n")
	w.line("before", now)
	return now, nil
}

// during runs the load and returns its result.
func (w *watch) during(ctx context.Context, opts load.SoakOptions) (load.SoakResult, error) {
	var (
		reply load.Reply
		err   error
		done  = make(chan struct{})
	)
	go func() {
		defer close(done)
		reply, err = w.bed.ask(load.Request{Soak: &opts})
	}()
	peak, watchErr := w.until(ctx, done)
	if watchErr != nil {
		w.bed.load.kill()
		<-done
		return load.SoakResult{}, watchErr
	}
	if err != nil {
		return load.SoakResult{}, err
	}
	w.line("at most", peak)
	return *reply.Soak, nil
}

func (w *watch) until(ctx context.Context, done <-chan struct{}) (peak vitals, err error) {
	tick := time.NewTicker(soakSample)
	defer tick.Stop()
	began, reported := time.Now(), time.Duration(0)
	for {
		select {
		case <-done:
			return peak, nil
		case <-ctx.Done():
			return peak, ctx.Err()
		case <-tick.C:
		}
		now, err := readVitals(ctx, w.bed.proxy)
		if err != nil {
			return peak, err
		}
		peak = peak.highest(now)
		if time.Since(began) >= reported+soakReport {
			reported += soakReport
			w.line(reported.String(), now)
		}
	}
}

// end waits until all resources are released, at most for soakBack.
func (w *watch) end(ctx context.Context, beginning vitals) (vitals, error) {
	closed := time.Now()
	for {
		now, err := readVitals(ctx, w.bed.proxy)
		if err != nil {
			return now, err
		}
		if now.back(beginning) || time.Since(closed) > soakBack {
			w.line(fmt.Sprintf("%.1f s after", time.Since(closed).Seconds()), now)
			return now, nil
		}
		if err := pause(ctx, soakSample/10); err != nil {
			return now, err
		}
	}
}

func (w *watch) line(when string, v vitals) {
	fmt.Fprintf(w.out, "| %s | %d | %d | %d | %.1f |\n", when, v.connections, v.goroutines, v.fds, float64(v.pss)/(1<<20))
}
