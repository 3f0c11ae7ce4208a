package demo

import (
	"context"
	"net"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
)

// finish counts the messages and the hook calls, and drains the edge. After Ctrl-C it does so too, but faster.
func (d *demo) finish(ctx context.Context) {
	limit := timeout
	if ctx.Err() != nil {
		d.screen.logf("Interrupted.")
		limit = time.Second
	}
	d.countMessages(limit)
	d.countCalls(limit)
	d.drain()
}

// countMessages stops publishing and waits for pending messages.
func (d *demo) countMessages(limit time.Duration) {
	d.fleet.quiet.Store(true)
	now := time.Now()
	if until(context.Background(), limit, func() bool { return d.fleet.pending() == 0 }) {
		now = now.Add(timeout) // the rest can be settled now
	}
	t, p50, p99 := d.fleet.messages(now)
	if t.delivered+t.lost == 0 {
		return // interrupted before any message was settled
	}
	d.promises.messages.record(t.lost == 0,
		"%s published, %s acknowledged, %s delivered, %d interrupted by the end of a connection, %d lost; recent latency p50 %s, p99 %s",
		numtext.Grouped(t.published), numtext.Grouped(t.acknowledged), numtext.Grouped(t.delivered), t.cutOff, t.lost, brief(p50), brief(p99))
}

func (d *demo) drain() {
	d.fleet.retired.Store(true)
	addr, n := d.front.addr().String(), connected(d.fleet.snapshot())
	d.screen.logf("The edge drains, as on SIGTERM: it stops accepting clients, and closes its %d connections evenly over %v.", n, d.plan.drainOver)
	began := time.Now()
	var took time.Duration
	left, gone := 0, false
	pause := longestPause(func() {
		d.front.drain()
		took = time.Since(began)
		gone = until(context.Background(), timeout, func() bool {
			left = connected(d.fleet.snapshot()) + len(d.cluster.clients())
			return left == 0
		})
	})
	var ends []time.Duration
	for _, s := range d.fleet.snapshot() {
		if !s.connected && s.until.After(began) {
			ends = append(ends, s.until.Sub(began))
		}
	}
	pace := newPace(ends, d.plan.drainOver, pause)
	d.screen.logf("The drain took %s and closed %d connections (%v); %d are left.", brief(took), len(ends), pace, left)
	if n == 0 {
		return
	}
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err == nil {
		_ = c.Close()
	}
	d.promises.drain.record(gone && err != nil && pace.isGradual(),
		"%d closed in %s (%v); %d left; the port is %s",
		len(ends), brief(took), pace, left, map[bool]string{true: "closed", false: "still open"}[err != nil])
}
