package exhook

import (
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// This file decides whether a gRPC call is sent again after it has failed at a provider (gRPC server). Settings.Retries normally limits the
// resends. Some failures do not use up a retry, and most of these have the limits below instead.
//
// An outage is a time in which the providers seem to fail every call, so calls wait for their return. A notification is a hook call that
// mqedge has already acknowledged to EMQX, and delivers later.

const (
	// maxUnprocessed limits the resends of a call that no provider has processed. It is high because a provider may accept only a few calls
	// per connection. The last call of a burst is then turned away many times.
	maxUnprocessed = 64
	// maxOutages limits the resends of a call because of an outage. The request itself may be what crashes providers.
	maxOutages = 3
	// maxDeliveries limits the failed attempts of a notification outside an outage.
	maxDeliveries = 3
)

// sendCounts says how often a call was sent. Each send increments countedSends. [decideRetry] subtracts the free sends, which use no retry.
type sendCounts struct {
	countedSends int  // The sends that use up Settings.Retries, including a hedge (a parallel send to a second provider).
	unprocessed  int  // The free sends that no provider has processed.
	outages      int  // How often the call has started again because of an outage.
	repeatable   bool // The hook is idempotent, or no provider has processed the latest send.
}

// cause is why a send has failed.
type cause uint8

const (
	causeStatus        cause = iota // The provider responded with an error status.
	causeFault                      // Its response was invalid, or it reset the stream.
	causeLost                       // The connection broke after the call was sent.
	causeRefused                    // The provider has not processed the call, but its connection is still usable.
	causeUnsent                     // The provider has not processed the call: the connection was ending, or the ExHook version was wrong.
	causeOverBudget                 // There was no memory for the response.
	causeUnimplemented              // The provider does not implement a method that is not a hook.
	causeOutage                     // The providers have an outage; see recheck.go, and outage.go for notifications.
)

func causeOf(h hook.Hook, o *grpcrelay.Outcome, res *result) cause {
	switch {
	case h == hook.None && res.fromProvider && res.code == codes.Unimplemented:
		return causeUnimplemented
	case o.Unprocessed && o.Provider.Ready() && res.code != codes.Unimplemented: // Unimplemented: the wrong ExHook version.
		return causeRefused
	case o.Unprocessed:
		return causeUnsent
	case o.OverBudget:
		return causeOverBudget
	case connectionBroke(o):
		return causeLost
	case res.fromProvider:
		return causeStatus
	}
	return causeFault
}

type failedSend struct {
	cause            cause
	code             codes.Code
	hook             hook.Hook // None for an ordinary gRPC call.
	isNotification   bool
	failedTrial      bool // The call was testing a provider that had been ejected, and the provider failed; see [trial].
	hasOtherProvider bool // Another provider may take the call. It matters for causeRefused and causeUnimplemented.
	retries          int  // Settings.Retries.
	providers        int  // The number of providers. It matters for causeOutage.
}

type retryDecision struct {
	again bool // The call is sent again.
	avoid bool // It does not go to the same provider, now or later.
}

// decideRetry decides whether a call is sent again, and returns its new counts. Nothing else repeats a call, except for one hedge of an
// idempotent hook. The call's deadline ends all retries. A notification has no deadline, so it is resent for as long as no provider
// processes it or an outage lasts.
func decideRetry(s sendCounts, f failedSend) (sendCounts, retryDecision) {
	unprocessed := f.cause == causeRefused || f.cause == causeUnsent
	switch {
	case f.isNotification: // Nobody waits for it, and a second delivery is better than none.
		if unprocessed || f.cause == causeOutage {
			s.countedSends--
		}
		worthwhile := unprocessed || transient(f.code)
		return s, retryDecision{again: worthwhile && s.countedSends < maxDeliveries, avoid: !unprocessed}
	case f.cause == causeUnimplemented: // avoid is not needed, because markUnimplemented excludes the provider for this method.
		return s, retryDecision{again: f.hasOtherProvider}
	case f.cause == causeOutage: // The call gets its retries back. Each provider may report the same outage, hence + f.providers.
		s.countedSends = 0
		s.outages++
		return s, retryDecision{again: s.repeatable && s.outages <= maxOutages+f.providers}
	}

	s.repeatable = unprocessed || idempotent(f.hook)
	switch {
	case f.cause == causeRefused && f.hook == hook.None: // Not a hook, so this send uses up a retry.
		return s, retryDecision{again: s.countedSends <= f.retries, avoid: true}
	case unprocessed: // A provider that has refused the call gets a second chance only if no other provider can replace it.
		s.countedSends--
		s.unprocessed++
		return s, retryDecision{
			again: s.unprocessed <= maxUnprocessed,
			avoid: f.cause == causeRefused && (s.unprocessed > 1 || f.hasOtherProvider),
		}
	case !s.repeatable || f.cause == causeOverBudget:
		return s, retryDecision{avoid: true}
	case f.cause == causeLost && f.retries > 0 && s.outages < maxOutages:
		// This may be the start of an outage. If all providers stop at once, the call must keep its retries to wait for their return.
		s.countedSends--
		s.outages++
		return s, retryDecision{again: s.countedSends <= f.retries}
	case f.failedTrial: // Testing an ejected provider must not cost the client a retry.
		s.countedSends--
		return s, retryDecision{again: true, avoid: true}
	}
	worthwhile := f.code != codes.DeadlineExceeded && (f.cause != causeStatus || worthAnotherProvider(f.code))
	return s, retryDecision{again: worthwhile && s.countedSends <= f.retries, avoid: true}
}

// idempotent hooks change nothing, so two providers may be asked.
func idempotent(h hook.Hook) bool {
	return h == hook.ClientAuthenticate || h == hook.ClientAuthorize
}

func worthAnotherProvider(c codes.Code) bool {
	return c == codes.Unavailable || c == codes.ResourceExhausted || c == codes.Canceled
}

// transient reports whether a notification that got this status may succeed later.
func transient(c codes.Code) bool { return isProviderFailure(c) || c == codes.Canceled }
