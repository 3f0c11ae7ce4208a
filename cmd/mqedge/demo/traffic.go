package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
)

// The checks that no message and no hook call was lost during any scene.

// finishTraffic stops the publishing, waits for the pending messages and calls, and checks them. After Ctrl-C it waits only briefly.
func (d *demo) finishTraffic(ctx context.Context) {
	if d.visitor.hasIntervened() {
		return
	}
	limit := timeout
	if ctx.Err() != nil {
		limit = time.Second
	}
	d.fleet.publishingPaused.Store(true)
	stopped := time.Now()
	if pollUntil(context.Background(), limit, func() bool { return d.fleet.pending() == 0 }) {
		// pending omits the undelivered messages whose connection has ended. A time in the future expires them, so that they are counted too.
		d.checkMessages(stopped.Add(timeout))
	} else {
		d.checkMessages(time.Now())
	}
	pollUntil(context.Background(), limit+time.Second, func() bool { return d.hookCalls.pending() == 0 })
	d.checkCalls()
}

// checkLosses records lost messages and calls after each scene, because nothing is recorded once the user has changed the edge.
func (d *demo) checkLosses() {
	now := time.Now()
	if messages, _, _ := d.fleet.messages(now); messages.lost > 0 {
		d.checkMessages(now)
	}
	if calls, _, _ := d.hookCalls.total(); calls.lost > 0 {
		d.checkCalls()
	}
}

func (d *demo) checkMessages(now time.Time) {
	t, p50, p99 := d.fleet.messages(now)
	if t.delivered+t.lost == 0 {
		return // The demo was interrupted before any message was delivered or lost.
	}
	d.recordPromise(&d.promises.messages, t.lost == 0,
		"%s published, %s acknowledged, %s delivered, %d interrupted by the end of a connection, %d lost; recent latency p50 %s, p99 %s",
		numtext.Grouped(t.published), numtext.Grouped(t.acknowledged), numtext.Grouped(t.delivered), t.interrupted, t.lost,
		brief(p50), brief(p99))
}

func (d *demo) checkCalls() {
	a, p50, p99 := d.hookCalls.total()
	if a.answered+a.lost == 0 {
		return // The demo was interrupted before any call.
	}
	d.recordPromise(&d.promises.calls, a.lost == 0,
		"%v; %d interrupted because their broker was killed; recent latency p50 %s, p99 %s", a, a.interrupted, brief(p50), brief(p99))
}
