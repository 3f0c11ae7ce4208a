package exhook

import (
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// hedgeRetry is how often a call that is due for a hedge looks for spare capacity.
const hedgeRetry = 50 * time.Millisecond

// hedgeDelay returns how long p has for an idempotent hook before a second provider is asked as well. 0 means that none is.
func (d *dispatcher) hedgeDelay(c *call, p *provider) time.Duration {
	if d.rules.hedge > 0 || !p.trial.active {
		return d.rules.hedge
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

// hedge asks a second provider, if a healthy one has spare capacity.
func (d *dispatcher) hedge(c *call) {
	first := &c.attempts[0]
	if first.call == nil {
		first = &c.attempts[1]
	}
	sentAt := time.Now().Add(first.sentAfter - c.rpc.Took())
	tried := len(c.tried)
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

// wouldHaveAnswered reports whether the provider usually needs clearly less than this time for a hook. If a hook is slow everywhere, hedges
// would double its work, and other processes may need the capacity that seems to be spare.
func (p *provider) wouldHaveAnswered(h hook.Hook, within time.Duration) bool {
	return p.paces[h].average*3/2 < within
}

// takesHedge reports whether the provider has spare capacity, and is idle or has answered a call that was sent after the given time. One
// that has not overtaken the first provider is no faster, and a hedge would only double the work.
func (p *provider) takesHedge(after time.Time) bool {
	return p.hookCalls == 0 || p.hasSpareCapacity() && p.progress.After(after)
}
