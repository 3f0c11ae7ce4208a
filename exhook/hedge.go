package exhook

import "time"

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

// hedge asks a second provider, if a healthy one is available.
func (d *dispatcher) hedge(c *call) {
	first := &c.attempts[0]
	if first.call == nil {
		first = &c.attempts[1]
	}
	tried := len(c.tried)
	c.tried = append(c.tried, first.provider.id)
	if p, lease, state := d.providers.pick(&c.requirements, false); state == available {
		d.forward(c, p, lease)
	}
	c.tried = append(c.tried[:tried], c.tried[tried+1:]...)
}
