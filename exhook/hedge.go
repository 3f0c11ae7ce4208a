package exhook

import "time"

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
		if p == first.provider || !p.takesHedge(sentAt.Add(c.hedgeAfter/2)) {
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

// takesHedge reports whether the provider has spare capacity, and is idle or has answered a call that was sent after the given time. One
// that has not overtaken the first provider is no faster, and a hedge would only double the work.
func (p *provider) takesHedge(after time.Time) bool {
	spare := !p.limit.congested && p.hookCalls < p.limit.size
	return p.hookCalls == 0 || spare && p.progress.After(after)
}
