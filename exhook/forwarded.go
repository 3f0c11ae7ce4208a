package exhook

import (
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Forwarded implements grpcrelay.Handler.
func (d *dispatcher) Forwarded(rpc *grpcrelay.Call, o grpcrelay.Outcome) {
	a := o.Data.(*attempt)
	c, p, sentAs := a.call, a.provider, a.sentAs
	d.providers.ended(p, &c.requirements)
	d.long.unlist(c)
	if o.Abandoned && c.hook != hook.None && d.rules.Hooks.RetryCancelled {
		o.Unprocessed = true
	}
	wrongVersion := o.FromProvider && d.loader.checkVersion(rpc.Now(), p, &c.requirements, sentAs, o.Code)
	o.Unprocessed = o.Unprocessed || wrongVersion
	res := d.classify(c, p, &o)
	if c.hook != hook.None {
		p.measure(rpc.Now(), sample{hook: c.hook, load: a.load, took: o.Took, allowed: d.allowedTime(c)}, res)
	} else if res.kind == resultOK {
		p.paces[hook.None].answeredAt = rpc.Now() // Its duration says nothing, because it may be a stream.
	}
	shown := res.redacted(d.rules, c.method, rpc.Message())
	p.record(c.hook, shown, o.Took, &a.lease)
	if res.failed() || res.fromProvider && res.kind != resultOK && c.hook != hook.None { // other services may use errors as normal responses
		d.providers.recordFailure(p, rpc.Method(), shown)
	}
	*a = attempt{}
	switch {
	case rpc.Answered() || o.Cancelled || o.ResponseStarted:
		return // nothing is left to decide
	case res.kind == resultOK:
		c.won, c.winnerTook = true, o.Took
		return // the relay sends the response
	}
	f := setback{cause: causeOf(c.hook, o, res), code: res.code, hook: c.hook, failedTrial: p.trial.active && res.failed(), retries: d.rules.Retries}
	if f.cause == causeUnimplemented {
		f.replaceable = d.providers.markUnimplemented(p, c.path)
	} else {
		c.code, c.text = res.code, res.text
		f.replaceable = f.cause == causeRefused && d.providers.replaceable(p)
	}
	var next retryDecision
	if c.sends, next = retry(c.sends, f); next.avoid {
		c.tried = append(c.tried, p.id)
	}
	blamesRequest := res.kind == resultRejected
	switch {
	case blamesRequest && d.rules.onFailure[c.hook] == hook.Deny:
		// EMQX publishes a message after any status, so deny applies to all of them. The other fallbacks must not, or UNAUTHENTICATED would
		// admit a client.
		d.fail(c, c.code, c.text)
	case rpc.InFlight() > 0:
		rpc.Hold() // the other provider may respond better
	case next.again && wrongVersion:
		d.awaitVersionCheck(c, versionCheck{p, sentAs})
	case next.again:
		d.send(c)
	case c.hook == hook.None:
		// The relay sends the status.
	case blamesRequest:
		// The same: it is the provider's decision.
	default:
		d.giveUp(c)
	}
}
