package exhook

import (
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// To hedge is to send a slow authenticate or authorize call to a second provider (hook server) as well. The first response wins.

// hedgeRetry is the interval at which a hedge is tried again while no provider can take it.
const hedgeRetry = 50 * time.Millisecond

// hedgeDelay returns how long p may take before the call is hedged, or 0 for never. If p is on [trial] after an ejection, the call is
// hedged even without Hooks.HedgeAfter.
func (d *dispatcher) hedgeDelay(c *call, p *provider) time.Duration {
	if d.rules.hedgeAfter > 0 || !p.trial.active {
		return d.rules.hedgeAfter
	}
	delay := minTrialHedge + 2*p.latency
	if left, ok := c.rpc.TimeLeft(); ok {
		delay = min(delay, left/2)
	}
	if d.rules.timeout > 0 {
		delay = min(delay, d.rules.timeout/2)
	}
	return delay
}

// hedge sends the call to a second provider and sets c.hedged, if a healthy one is likely to answer sooner.
func (d *dispatcher) hedge(c *call) {
	first := &c.attempts[0]
	if first.call == nil {
		first = &c.attempts[1]
	}
	sentAt := time.Now().Add(first.sentAfter - c.rpc.Took())
	tried := len(c.tried) // The unsuitable providers are added to c.tried temporarily, so that pick skips them.
	for _, p := range d.providers.all {
		if p == first.provider || !p.wouldHaveAnswered(c.hook, time.Since(sentAt)) || !p.takesHedge(sentAt.Add(c.hedgeAfter/2)) {
			c.tried = append(c.tried, p.id)
		}
	}
	p, lease, state := d.providers.pick(&c.requirements, false)
	c.tried = c.tried[:tried]
	if state == available {
		c.hedged = true
		d.forward(c, p, lease)
	}
}

// wouldHaveAnswered reports whether the provider's average time for a hook is below two thirds of within. If a hook is slow everywhere,
// hedges would double its work, and other mqedge processes may need the capacity that seems to be spare.
func (p *provider) wouldHaveAnswered(h hook.Hook, within time.Duration) bool {
	return p.paces[h].average*3/2 < within
}

// takesHedge reports whether the provider is idle, or else has spare capacity and has overtaken the first provider: it has answered a call
// that was sent after the given time. A hedge to a provider that is no faster would only double the work.
func (p *provider) takesHedge(after time.Time) bool {
	return p.hookCalls == 0 || p.hasSpareCapacity() && p.answeredCallSentAt.After(after)
}
