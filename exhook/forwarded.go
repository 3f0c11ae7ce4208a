package exhook

import (
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Forwarded implements grpcrelay.Handler. It ends an attempt to call a provider (gRPC server) in three steps: it classifies the outcome,
// records the result for the provider, and decides what happens to the call. Unless the call is sent again, held or answered here,
// grpcrelay passes the response or the status on to the client.
//
// The helpers take a pointer to the outcome, because copying it measurably slows calls down.
func (d *dispatcher) Forwarded(rpc *grpcrelay.Call, o grpcrelay.Outcome) {
	a := o.Data.(*attempt)
	c, p := a.call, a.provider
	d.providers.endCall(p, &c.requirements)
	d.longCalls.unlist(c)

	// A call is safe to repeat if the provider has not processed it. grpcrelay sets o.Unprocessed when it knows that, and two more cases
	// are added here:
	//   - o.Abandoned: the provider cancelled the call while shutting down. Python's grpcio does that to calls that it has not started.
	//     gRPC does not guarantee it, so the setting RetryCancelled can turn this case off.
	//   - The provider may not implement the ExHook version in which the call was sent.
	if o.Abandoned && c.isHook() && d.rules.Hooks.RetryCancelled {
		o.Unprocessed = true
	}
	var check versionCheck
	// Successes are passed in too, because they confirm the version.
	versionMayBeWrong := o.FromProvider && d.loader.suspectWrongVersion(rpc.Now(), p, &c.requirements, a.sentVersion, o.Code)
	if versionMayBeWrong {
		o.Unprocessed, check = true, versionCheck{provider: p, sentVersion: a.sentVersion}
	}

	res := d.classify(c, p, &o)
	d.recordAttempt(a, &o, &res)
	*a = attempt{} // This frees its entry in c.attempts, which a retry may need.

	switch {
	case rpc.Answered() || o.Cancelled || o.ResponseStarted:
		// It is too late to change what the client gets. (o.Cancelled: by mqedge, not by the provider.)
	case res.kind == resultOK:
		c.hasWinner, c.winnerTook = true, o.Took // If the call went to two providers, classify needs these for the other attempt.
	default:
		mayRetry := d.prepareRetry(c, p, &o, &res)
		d.retryOrFail(c, res.kind, mayRetry, check)
	}
}

// recordAttempt updates the provider's response times, its health and its latest failure.
func (d *dispatcher) recordAttempt(a *attempt, o *grpcrelay.Outcome, res *result) {
	c, p := a.call, a.provider
	if c.isHook() {
		p.recordDuration(c.rpc.Now(), sample{hook: c.hook, load: a.inFlightAtSend, took: o.Took, timeout: d.totalTimeout(c)}, *res)
	} else if res.kind == resultOK {
		p.responseTimes[hook.None].answeredAt = c.rpc.Now() // The duration is not recorded, because the call may be a stream.
	}
	redacted := res.redacted(d.rules, c.method, c.rpc.Message())
	p.recordHealth(c.hook, redacted, o.Took, &a.lease)
	// Operators see every error status for a hook. Other services may use errors as normal responses.
	hookError := res.kind != resultOK && res.fromProvider && c.isHook()
	if res.failed() || hookError {
		d.providers.reportFailure(p, c.rpc.Method(), redacted)
	}
}

// prepareRetry reports whether [decideRetry] allows another attempt. It updates the call's counts, the providers that the call must
// avoid, and the status with which it fails if no attempt succeeds.
func (d *dispatcher) prepareRetry(c *call, p *provider, o *grpcrelay.Outcome, res *result) (mayRetry bool) {
	f := failedSend{cause: causeOf(c.hook, o, res), code: res.code, hook: c.hook, retries: d.rules.Retries}
	f.failedTrial = p.trial.active && res.failed()
	if f.cause == causeUnimplemented { // Providers may offer different services, so this status does not become that of the call.
		f.hasOtherProvider = d.providers.markUnimplemented(p, c.path)
	} else {
		c.code, c.text = res.code, res.text
		f.hasOtherProvider = f.cause == causeRefused && d.providers.replaceable(p)
	}
	var next retryDecision
	if c.sends, next = decideRetry(c.sends, f); next.avoid {
		c.tried = append(c.tried, p.id)
	}
	return next.again
}

// retryOrFail decides whether a call waits, is sent again or fails after an unsuccessful attempt.
func (d *dispatcher) retryOrFail(c *call, kind resultKind, mayRetry bool, check versionCheck) {
	switch {
	case kind == resultRejected && d.rules.onFailure[c.hook] == hook.Deny:
		// The provider has rejected the request, as with INVALID_ARGUMENT. Send "deny", because EMQX may publish a message after an error.
		d.failOrFallBack(c, c.code, c.text)
	case c.rpc.InFlight() > 0:
		c.rpc.Hold() // The call was hedged, and its other attempt may still succeed.
	case mayRetry && check.pending():
		d.awaitVersionCheck(c, check)
	case mayRetry:
		d.dispatch(c)
	case kind == resultRejected, // A fallback could admit a client that the provider has rejected with UNAUTHENTICATED.
		!c.isHook(): // Only hooks have a fallback.
		// grpcrelay passes the status on.
	default:
		d.failOrCheckForOutage(c)
	}
}
