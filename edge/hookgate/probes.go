package hookgate

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	probeEvery   = 5 * time.Second
	resolveEvery = 30 * time.Second
	queryTimeout = 2 * time.Second // For one probe or DNS query.
	maxQueries   = 16              // At a time.
)

// probeTarget is a node without hooks.
type probeTarget struct {
	report   report
	places   []place
	onlyStop bool // The probe can only show that the node has stopped. A response proves nothing.
}

// probeAll probes the endpoints of the nodes without hooks. Discovery removes the endpoints of a node that stops, so former ones are probed
// too, but whatever responds there may be another node.
func (g *Gate) probeAll(ctx context.Context) {
	g.mu.Lock()
	var targets []probeTarget
	var replaced []report
	for s, r := range g.reports {
		hasLostMatch := len(g.former[s]) > 0
		switch {
		case !r.Missing, hasLostMatch && r.Stopped:
		case hasLostMatch && r.hasStoppedSince(): // What has responded since that stop was the next node at its address.
			replaced = append(replaced, r)
		default:
			targets = append(targets, probeTarget{report: r, places: g.lastPlaces(s), onlyStop: hasLostMatch})
		}
	}
	g.mu.Unlock()
	for _, r := range replaced {
		g.probed(r, false, time.Now())
	}
	g.probe(ctx, targets)
}

// probeStopping probes the nodes that have just unloaded their hooks, after each step. Most of them are about to stop, and the regular
// probes would report them as running without hooks for seconds, or miss a quick replacement.
func (g *Gate) probeStopping(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.unloading:
		}
		g.mu.Lock()
		targets := g.justUnloaded(time.Now())
		g.mu.Unlock()
		g.probe(ctx, targets)
		beat.Sleep(ctx, stepEvery)
	}
}

// justUnloaded needs g.mu.
func (g *Gate) justUnloaded(now time.Time) (targets []probeTarget) {
	for s, r := range g.reports {
		isRecent := now.Sub(r.At).Abs() < probeEvery
		if r.Unloaded && !r.Stopped && isRecent {
			targets = append(targets, probeTarget{report: r, places: g.lastPlaces(s), onlyStop: true})
		}
	}
	return targets
}

func (g *Gate) probe(ctx context.Context, targets []probeTarget) {
	g.mu.Lock()
	upstreams := g.config.Upstreams
	g.mu.Unlock()
	forEach(targets, func(t probeTarget) {
		responds, known := probeNode(ctx, t.places, upstreams)
		provesNothing := !known || responds && t.onlyStop
		if !provesNothing && ctx.Err() == nil {
			g.probed(t.report, responds, time.Now())
		}
	})
}

// probeNode reports whether one of a node's endpoints accepts connections. It does not matter what the endpoint answers.
func probeNode(ctx context.Context, places []place, upstreams map[string]Upstream) (runs, known bool) {
	for _, p := range places {
		u, found := upstreams[p.Upstream]
		if !found {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		err := u.Prober.Probe(ctx, p.Address)
		cancel()
		_, inconclusive := errors.AsType[balancer.Inconclusive](err)
		switch op, failed := errors.AsType[*net.OpError](err); {
		case inconclusive:
		case failed && op.Op == "dial":
			known = true
		default:
			runs, known = true, true
		}
	}
	return runs, known
}

// probed stores the result of a probe, unless the node's report has been replaced meanwhile.
func (g *Gate) probed(before report, runs bool, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.read(now)[before.subject]
	if !r.Missing || !r.At.Equal(before.At) || r.Probed && r.Stopped == !runs && (!runs || !r.isOld(now)) {
		return
	}
	if r.Unloaded && r.Stopped && runs {
		r.Lapses = now.Add(awaitLoad) // It has started again.
	}
	r.Probed, r.Stopped = true, !runs
	g.write(r, now)
}

// forEach calls f for all items concurrently, and waits for the results.
func forEach[T any](items []T, f func(T)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, maxQueries)
	for _, item := range items {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			f(item)
		})
	}
	all.Wait()
}
