package exhook

import (
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Each row has a call that meets the same failure again and again.
func TestHowOftenACallIsSent(t *testing.T) {
	const (
		login, publish, connected, other = hook.ClientAuthenticate, hook.MessagePublish, hook.ClientConnected, hook.None

		unlimited = 1000 // Only the deadline and the number of providers end the retries.
	)
	for name, c := range map[string]struct {
		failedSend
		sent     int // How often the call is sent in all.
		returned int // After how many of these sends it may go to the same provider.
	}{
		"a login gets UNAVAILABLE":        {failedSend{hook: login, code: codes.Unavailable, retries: 2}, 3, 0},
		"a login gets RESOURCE_EXHAUSTED": {failedSend{hook: login, code: codes.ResourceExhausted, retries: 2}, 3, 0},
		"an authorization gets CANCELLED": {failedSend{hook: hook.ClientAuthorize, code: codes.Canceled, retries: 1}, 2, 0},
		"a login without retries":         {failedSend{hook: login, code: codes.Unavailable}, 1, 0},
		"a login gets INTERNAL":           {failedSend{hook: login, code: codes.Internal, retries: 2}, 1, 0},
		"a login gets an invalid reply":   {failedSend{hook: login, cause: causeFault, code: codes.Internal, retries: 2}, 3, 0},
		"a login times out":               {failedSend{hook: login, cause: causeFault, code: codes.DeadlineExceeded, retries: 2}, 1, 0},
		"a login is over budget":          {failedSend{hook: login, cause: causeOverBudget, code: codes.ResourceExhausted, retries: 2}, 1, 0},
		"a login fails trials":            {failedSend{hook: login, code: codes.Internal, failedTrial: true}, unlimited, 0},
		"a login is lost": {
			failedSend{hook: login, cause: causeLost, code: codes.Unavailable, retries: 2}, 3 + maxOutages, maxOutages,
		},
		"a login is lost without retries": {failedSend{hook: login, cause: causeLost, code: codes.Unavailable}, 1, 0},

		"a message gets UNAVAILABLE":        {failedSend{hook: publish, code: codes.Unavailable, retries: 2}, 1, 0},
		"a message gets an invalid reply":   {failedSend{hook: publish, cause: causeFault, code: codes.Internal, retries: 2}, 1, 0},
		"a message is lost":                 {failedSend{hook: publish, cause: causeLost, code: codes.Unavailable, retries: 2}, 1, 0},
		"a message fails a trial":           {failedSend{hook: publish, code: codes.Unavailable, failedTrial: true, retries: 2}, 1, 0},
		"a message crosses GOAWAY":          {failedSend{hook: publish, cause: causeUnsent}, 1 + maxUnprocessed, 1 + maxUnprocessed},
		"a message is refused":              {failedSend{hook: publish, cause: causeRefused, hasOtherProvider: true}, 1 + maxUnprocessed, 0},
		"its only provider refuses it":      {failedSend{hook: publish, cause: causeRefused}, 1 + maxUnprocessed, 1},
		"another service's call fails":      {failedSend{hook: other, code: codes.Unavailable, retries: 2}, 1, 0},
		"its call is lost":                  {failedSend{hook: other, cause: causeLost, code: codes.Unavailable, retries: 2}, 1, 0},
		"its call is refused":               {failedSend{hook: other, cause: causeRefused, retries: 2}, 3, 0},
		"its call crosses GOAWAY":           {failedSend{hook: other, cause: causeUnsent}, 1 + maxUnprocessed, 1 + maxUnprocessed},
		"another provider may implement it": {failedSend{hook: other, cause: causeUnimplemented, hasOtherProvider: true}, unlimited, unlimited},
		"no provider implements it":         {failedSend{hook: other, cause: causeUnimplemented, retries: 2}, 1, 1},

		"an early notification gets UNAVAILABLE": {failedSend{hook: connected, isNotification: true, code: codes.Unavailable}, maxDeliveries, 0},
		"an early notification times out":        {failedSend{hook: connected, isNotification: true, code: codes.DeadlineExceeded}, maxDeliveries, 0},
		"an early notification gets INTERNAL":    {failedSend{hook: connected, isNotification: true, code: codes.Internal}, maxDeliveries, 0},
		"an early notification is invalid":       {failedSend{hook: connected, isNotification: true, code: codes.InvalidArgument, retries: 2}, 1, 0},
		"an early notification meets an outage": {
			failedSend{hook: connected, isNotification: true, cause: causeOutage, code: codes.Unknown}, unlimited, 0,
		},
		"an early notification is unprocessed": {failedSend{hook: connected, isNotification: true, cause: causeUnsent}, unlimited, unlimited},
	} {
		var s sendCounts
		sent, returned := 0, 0
		for v := (retryDecision{again: true}); v.again && sent < unlimited; sent++ {
			s.countedSends++
			if s, v = decideRetry(s, c.failedSend); !v.avoid {
				returned++
			}
		}
		if sent != c.sent || returned != c.returned {
			t.Errorf("%s: sent %d times, with %d returns; want %d and %d", name, sent, returned, c.sent, c.returned)
		}
	}
}

func TestFailuresOfDifferentKindsShareTheirCounts(t *testing.T) {
	const login = hook.ClientAuthenticate
	for name, c := range map[string]struct {
		before sendCounts
		failedSend
		after sendCounts
		again bool
	}{
		"an unprocessed send uses up no retry": {
			sendCounts{countedSends: 2}, failedSend{hook: hook.MessagePublish, cause: causeUnsent}, sendCounts{countedSends: 1, unprocessed: 1, repeatable: true}, true,
		},
		"a message that may have been processed is no longer repeatable": {
			sendCounts{countedSends: 1, repeatable: true}, failedSend{hook: hook.MessagePublish, code: codes.Unavailable, retries: 1},
			sendCounts{countedSends: 1}, false,
		},
		"a hedge uses up a retry": {
			sendCounts{countedSends: 2}, failedSend{hook: login, code: codes.Unavailable, retries: 1}, sendCounts{countedSends: 2, repeatable: true}, false,
		},
		"an outage restores the retries": {
			sendCounts{countedSends: 3, repeatable: true}, failedSend{cause: causeOutage, providers: 2}, sendCounts{outages: 1, repeatable: true}, true,
		},
		"an outage does not repeat a message": {
			sendCounts{countedSends: 1}, failedSend{cause: causeOutage, providers: 2}, sendCounts{outages: 1}, false,
		},
		"each provider allows one more outage": {
			sendCounts{outages: 4, repeatable: true}, failedSend{cause: causeOutage, providers: 2}, sendCounts{outages: 5, repeatable: true}, true,
		},
		"outages are limited": {
			sendCounts{outages: 5, repeatable: true}, failedSend{cause: causeOutage, providers: 2}, sendCounts{outages: 6, repeatable: true}, false,
		},
	} {
		if after, v := decideRetry(c.before, c.failedSend); after != c.after || v.again != c.again {
			t.Errorf("%s: got %+v and %+v, want %+v and again: %v", name, after, v, c.after, c.again)
		}
	}
}
