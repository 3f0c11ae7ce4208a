package exhook

import (
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

const (
	// maxUnprocessed limits the resends of a call that no provider (gRPC server) has processed, in case one refuses every call on every
	// connection. It is high because a burst needs many connections if the provider takes only a few calls on each.
	maxUnprocessed = 64
	// maxOutages limits the resends of a call because of an outage. The request itself may be what crashes providers.
	maxOutages = 3
	// maxDeliveries limits the failed attempts of a notification (an early-acknowledged call) outside an outage.
	maxDeliveries = 3
)

// sends counts how often a call was sent. Each send increments counted, and [retry] undoes that if the send does not use up a retry.
type sends struct {
	counted     int  // The sends that use up Settings.Retries, including a hedge.
	unprocessed int  // The uncounted sends that no provider has processed.
	outages     int  // How often the call has started again because of an outage.
	repeatable  bool // The hook is idempotent, or no provider has processed the latest send.
}

// cause is why a send has failed.
type cause uint8

const (
	causeStatus        cause = iota // The provider responded with an error status.
	causeFault                      // Its response was invalid, or it reset the stream.
	causeLost                       // The connection broke after the call was sent.
	causeRefused                    // The provider has not processed the call, but its connection takes others.
	causeUnsent                     // The provider has not processed the call, because the connection was ending or the version was wrong.
	causeOverBudget                 // There was no memory for the response.
	causeUnimplemented              // The provider does not implement a method that is not a hook.
	causeOutage                     // The providers have an outage; see recheck.go, and outage.go for notifications.
)

func causeOf(h hook.Hook, o *grpcrelay.Outcome, res *result) cause {
	switch {
	case h == hook.None && res.fromProvider && res.code == codes.Unimplemented:
		return causeUnimplemented
	case o.Unprocessed && o.Provider.Ready() && res.code != codes.Unimplemented:
		return causeRefused
	case o.Unprocessed:
		return causeUnsent
	case o.OverBudget:
		return causeOverBudget
	case o.Provider.Closed() && !o.FromProvider:
		return causeLost
	case res.fromProvider:
		return causeStatus
	}
	return causeFault
}

// failedSend has what [retry] needs to know about a send that has failed.
type failedSend struct {
	cause       cause
	code        codes.Code
	hook        hook.Hook // It is None for the calls of other services.
	early       bool      // The call is a notification: mqedge has already acknowledged it to EMQX.
	failedTrial bool      // The provider is on [trial] after an ejection, and is at fault.
	replaceable bool      // Another provider may take the call. It matters for causeRefused and causeUnimplemented.
	retries     int       // Settings.Retries.
	providers   int       // The number of providers. It matters for causeOutage.
}

// retryDecision is what happens to a call after a failed send.
type retryDecision struct {
	again bool // The call is sent again.
	avoid bool // It does not go to the same provider, now or later.
}

// retry decides whether a call is sent again, and returns its new counts. Nothing else repeats a call, except for one hedge of an
// idempotent hook. The deadline of the call ends all retries. An acknowledged notification has no deadline, and is sent again without limit
// for as long as no provider processes it or an outage lasts.
func retry(s sends, f failedSend) (sends, retryDecision) {
	unprocessed := f.cause == causeRefused || f.cause == causeUnsent
	switch {
	case f.early: // Nobody waits for it, and a second delivery is better than none.
		if unprocessed || f.cause == causeOutage {
			s.counted--
		}
		worthwhile := unprocessed || transient(f.code)
		return s, retryDecision{again: worthwhile && s.counted < maxDeliveries, avoid: !unprocessed}
	case f.cause == causeUnimplemented: // avoid is not needed, because markUnimplemented excludes the provider for this method.
		return s, retryDecision{again: f.replaceable}
	case f.cause == causeOutage: // The call gets its retries back. It may discover the outage once at each provider.
		s.counted = 0
		s.outages++
		return s, retryDecision{again: s.repeatable && s.outages <= maxOutages+f.providers}
	}

	s.repeatable = unprocessed || idempotent(f.hook)
	switch {
	case f.cause == causeRefused && f.hook == hook.None:
		return s, retryDecision{again: s.counted <= f.retries, avoid: true}
	case unprocessed: // The provider may get it on its next connection, or once more on this one if no other can replace it.
		s.counted--
		s.unprocessed++
		return s, retryDecision{again: s.unprocessed <= maxUnprocessed, avoid: f.cause == causeRefused && (s.unprocessed > 1 || f.replaceable)}
	case !s.repeatable || f.cause == causeOverBudget:
		return s, retryDecision{avoid: true}
	case f.cause == causeLost && f.retries > 0 && s.outages < maxOutages:
		// When all providers stop at once, the call would otherwise fail before it could wait for their return.
		s.counted--
		s.outages++
		return s, retryDecision{again: s.counted <= f.retries}
	case f.failedTrial: // Testing an ejected provider must not cost the client a retry.
		s.counted--
		return s, retryDecision{again: true, avoid: true}
	}
	worthwhile := f.code != codes.DeadlineExceeded && (f.cause != causeStatus || retryable(f.code))
	return s, retryDecision{again: worthwhile && s.counted <= f.retries, avoid: true}
}

// idempotent hooks change nothing, so two providers may be asked.
func idempotent(h hook.Hook) bool {
	return h == hook.ClientAuthenticate || h == hook.ClientAuthorize
}

// retryable reports whether another provider may respond better after this status.
func retryable(c codes.Code) bool {
	return c == codes.Unavailable || c == codes.ResourceExhausted || c == codes.Canceled
}

// transient reports whether the reason for a status may be gone at a later attempt.
func transient(c codes.Code) bool { return isProviderFailure(c) || c == codes.Canceled }
