package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
)

// The promises about the messages and hook calls of the whole story.

// settleTraffic stops the publishing, waits for the pending messages and calls, and judges them. After Ctrl-C it waits only briefly.
func (d *demo) settleTraffic(ctx context.Context) {
	if d.visitor.hasIntervened() {
		return
	}
	limit := timeout
	if ctx.Err() != nil {
		limit = time.Second
	}
	d.fleet.quiet.Store(true)
	stopped := time.Now()
	if until(context.Background(), limit, func() bool { return d.fleet.pending() == 0 }) {
		d.judgeMessages(stopped.Add(timeout)) // The interrupted messages can be settled too.
	} else {
		d.judgeMessages(time.Now())
	}
	until(context.Background(), limit+time.Second, func() bool { return d.calls.pending() == 0 })
	d.judgeCalls()
}

// judgeLosses records lost messages and calls during the story, so that a visitor's later command does not hide them.
func (d *demo) judgeLosses() {
	now := time.Now()
	if messages, _, _ := d.fleet.messages(now); messages.lost > 0 {
		d.judgeMessages(now)
	}
	if calls, _, _ := d.calls.total(); calls.lost > 0 {
		d.judgeCalls()
	}
}

func (d *demo) judgeMessages(now time.Time) {
	t, p50, p99 := d.fleet.messages(now)
	if t.delivered+t.lost == 0 {
		return // interrupted before any message was settled
	}
	d.judge(&d.promises.messages, t.lost == 0,
		"%s published, %s acknowledged, %s delivered, %d interrupted by the end of a connection, %d lost; recent latency p50 %s, p99 %s",
		numtext.Grouped(t.published), numtext.Grouped(t.acknowledged), numtext.Grouped(t.delivered), t.cutOff, t.lost, brief(p50), brief(p99))
}

func (d *demo) judgeCalls() {
	a, p50, p99 := d.calls.total()
	if a.answered+a.lost == 0 {
		return // interrupted before any call
	}
	d.judge(&d.promises.calls, a.lost == 0,
		"%v; %d interrupted because their broker was killed; recent latency p50 %s, p99 %s", a, a.cutOff, brief(p50), brief(p99))
}
