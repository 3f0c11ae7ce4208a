package exhook

import (
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Forwarded implements grpcrelay.Handler. It ends an attempt to call a provider (gRPC server) in three steps: it classifies the outcome,
// records the result for the provider, and decides what happens to the call. Unless the call is sent again, held or answered here,
// grpcrelay passes the response or the status on to the client.
//
// Every forwarded call comes through here. The outcome is passed on as a pointer, because copying it measurably slows calls down.
func (d *dispatcher) Forwarded(rpc *grpcrelay.Call, o grpcrelay.Outcome) {
	a := o.Data.(*attempt)
	c, p := a.call, a.provider
	d.providers.endCall(p, &c.requirements)
	d.long.unlist(c)

	// A call is safe to repeat if the provider has not processed it. grpcrelay sets o.Unprocessed when it knows that, and two more cases
	// are added here:
	//   - The provider cancelled the call while shutting down. Python's grpcio does that to calls that it has not started. gRPC does not
	//     guarantee it, so Hooks.RetryCancelled can be turned off.
	//   - The provider may not implement the ExHook version in which the call was sent.
	if o.Abandoned && c.hook != hook.None && d.rules.Hooks.RetryCancelled {
		o.Unprocessed = true
	}
	var check versionCheck
	// checkVersion also needs to see successes, because they confirm the version.
	if o.FromProvider && d.loader.checkVersion(rpc.Now(), p, &c.requirements, a.sentAs, o.Code) {
		o.Unprocessed, check = true, versionCheck{provider: p, sentAs: a.sentAs}
	}

	res := d.classify(c, p, &o)
	d.recordAttempt(a, &o, &res)
	*a = attempt{} // This frees its entry in c.attempts, which a retry may need.

	switch {
	case rpc.Answered() || o.Cancelled || o.ResponseStarted:
		// It is too late for this attempt to change what the client gets.
	case res.kind == resultOK:
		c.won, c.winnerTook = true, o.Took // If the call was hedged (sent to two providers), classify needs these for the other attempt.
	default:
		mayRetry := d.prepareRetry(c, p, &o, &res)
		d.retryOrFail(c, res.kind, mayRetry, check)
	}
}

// recordAttempt updates the provider's response times, its health and its latest failure.
func (d *dispatcher) recordAttempt(a *attempt, o *grpcrelay.Outcome, res *result) {
	c, p := a.call, a.provider
	if c.hook != hook.None {
		p.measure(c.rpc.Now(), sample{hook: c.hook, load: a.load, took: o.Took, allowed: d.allowedTime(c)}, *res)
	} else if res.kind == resultOK {
		p.paces[hook.None].answeredAt = c.rpc.Now() // The duration is not recorded, because the call may be a stream.
	}
	redacted := res.redacted(d.rules, c.method, c.rpc.Message())
	p.record(c.hook, redacted, o.Took, &a.lease)
	// Operators see every error status for a hook. Other services may use errors as normal responses.
	hookError := res.kind != resultOK && res.fromProvider && c.hook != hook.None
	if res.failed() || hookError {
		d.providers.recordFailure(p, c.rpc.Method(), redacted)
	}
}

// prepareRetry reports whether [retry] allows another attempt. It updates the call's counts, the providers that the call must avoid, and
// the status with which it fails if no attempt succeeds.
func (d *dispatcher) prepareRetry(c *call, p *provider, o *grpcrelay.Outcome, res *result) (mayRetry bool) {
	f := failedSend{cause: causeOf(c.hook, o, res), code: res.code, hook: c.hook, retries: d.rules.Retries}
	f.failedTrial = p.trial.active && res.failed()
	if f.cause == causeUnimplemented { // Providers may offer different services, so this status does not become that of the call.
		f.replaceable = d.providers.markUnimplemented(p, c.path)
	} else {
		c.code, c.text = res.code, res.text
		f.replaceable = f.cause == causeRefused && d.providers.replaceable(p)
	}
	var next retryDecision
	if c.sends, next = retry(c.sends, f); next.avoid {
		c.tried = append(c.tried, p.id)
	}
	return next.again
}

// retryOrFail decides whether a call waits, is sent again or fails after an unsuccessful attempt.
func (d *dispatcher) retryOrFail(c *call, kind resultKind, mayRetry bool, check versionCheck) {
	switch {
	case kind == resultRejected && d.rules.onFailure[c.hook] == hook.Deny:
		// A rejection is an error status that blames the request. It is normally passed on, because the configured fallback response
		// (Hooks.OnFailure) could admit a client that the provider has rejected with UNAUTHENTICATED. The fallback "deny" is the exception,
		// for every hook: given an error status, EMQX would still publish a message.
		d.fail(c, c.code, c.text) // This responds with the fallback.
	case c.rpc.InFlight() > 0:
		c.rpc.Hold() // The call was hedged, and its other attempt may still succeed.
	case mayRetry && check.pending():
		d.awaitVersionCheck(c, check)
	case mayRetry:
		d.send(c)
	case kind == resultRejected, c.hook == hook.None:
		// grpcrelay sends the status, because a rejection is the provider's decision, and only hooks have a fallback.
	default:
		d.giveUp(c)
	}
}
