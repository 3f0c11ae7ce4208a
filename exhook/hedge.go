package exhook

import (
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// To hedge is to send a slow authenticate or authorize call to a second provider (hook server) as well. The first response wins.

// hedgeRetry is the interval at which a hedge is tried again while no provider can take it.
const hedgeRetry = 50 * time.Millisecond

// hedgeDelay returns how long p may take before the call is hedged, or 0 for never. A provider on [trial] has failed recently and may
// still be broken, so its calls are hedged even without Hooks.HedgeAfter.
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
	first := &c.attempts[0] // The attempt in flight may be in either element.
	if first.call == nil {
		first = &c.attempts[1]
	}
	attemptAge := c.rpc.Took() - first.ageAtSend // Took is the call's age.
	sentAt := time.Now().Add(-attemptAge)
	wellAfterSend := sentAt.Add(c.hedgeAfter / 2)
	tried := len(c.tried) // The unsuitable providers are added to c.tried temporarily, so that pick skips them.
	for _, p := range d.providers.all {
		if p == first.provider || !p.wouldHaveAnswered(c.hook, time.Since(sentAt)) || !p.takesHedge(wellAfterSend) {
			c.tried = append(c.tried, p.id)
		}
	}
	p, lease, state := d.providers.pick(&c.requirements, healthyOnly)
	c.tried = c.tried[:tried]
	if state == available {
		c.hedged = true
		d.forward(c, p, lease)
	}
}

// wouldHaveAnswered reports whether the provider's average time for a hook is below two thirds of the time that the call has waited. This
// prevents hedges for a hook that is slow at all providers. They would double the work of providers that other mqedge processes use too.
func (p *provider) wouldHaveAnswered(h hook.Hook, waited time.Duration) bool {
	return p.responseTimes[h].average*3/2 < waited
}

// takesHedge reports whether the provider may get a hedge. An idle provider may. A busy one needs spare capacity, and must have shown that
// it is faster than the first provider, by answering a call that was sent after the given time.
func (p *provider) takesHedge(after time.Time) bool {
	return p.hookCallsInFlight == 0 || p.hasSpareCapacity() && p.answeredCallSentAt.After(after)
}
