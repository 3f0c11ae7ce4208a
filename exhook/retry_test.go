package exhook

import (
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// Each row has a call that meets the same setback again and again.
func TestHowOftenACallIsSent(t *testing.T) {
	const (
		login, publish, connected, other = hook.ClientAuthenticate, hook.MessagePublish, hook.ClientConnected, hook.None

		unlimited = 1000 // Only the deadline and the number of providers end the retries.
	)
	for name, c := range map[string]struct {
		setback
		sent     int // How often the call is sent in all.
		returned int // After how many of these sends it may go to the same provider.
	}{
		"a login gets UNAVAILABLE":        {setback{hook: login, code: codes.Unavailable, retries: 2}, 3, 0},
		"a login gets RESOURCE_EXHAUSTED": {setback{hook: login, code: codes.ResourceExhausted, retries: 2}, 3, 0},
		"an authorization gets CANCELLED": {setback{hook: hook.ClientAuthorize, code: codes.Canceled, retries: 1}, 2, 0},
		"a login without retries":         {setback{hook: login, code: codes.Unavailable}, 1, 0},
		"a login gets INTERNAL":           {setback{hook: login, code: codes.Internal, retries: 2}, 1, 0},
		"a login gets an invalid reply":   {setback{hook: login, cause: causeFault, code: codes.Internal, retries: 2}, 3, 0},
		"a login times out":               {setback{hook: login, cause: causeFault, code: codes.DeadlineExceeded, retries: 2}, 1, 0},
		"a login is over budget":          {setback{hook: login, cause: causeOverBudget, code: codes.ResourceExhausted, retries: 2}, 1, 0},
		"a login fails trials":            {setback{hook: login, code: codes.Internal, failedTrial: true}, unlimited, 0},
		"a login is lost":                 {setback{hook: login, cause: causeLost, code: codes.Unavailable, retries: 2}, 3 + maxOutages, maxOutages},
		"a login is lost without retries": {setback{hook: login, cause: causeLost, code: codes.Unavailable}, 1, 0},

		"a message gets UNAVAILABLE":        {setback{hook: publish, code: codes.Unavailable, retries: 2}, 1, 0},
		"a message gets an invalid reply":   {setback{hook: publish, cause: causeFault, code: codes.Internal, retries: 2}, 1, 0},
		"a message is lost":                 {setback{hook: publish, cause: causeLost, code: codes.Unavailable, retries: 2}, 1, 0},
		"a message fails a trial":           {setback{hook: publish, code: codes.Unavailable, failedTrial: true, retries: 2}, 1, 0},
		"a message crosses GOAWAY":          {setback{hook: publish, cause: causeUnsent}, 1 + maxUnprocessed, 1 + maxUnprocessed},
		"a message is refused":              {setback{hook: publish, cause: causeRefused, replaceable: true}, 1 + maxUnprocessed, 0},
		"its only provider refuses it":      {setback{hook: publish, cause: causeRefused}, 1 + maxUnprocessed, 1},
		"another service's call fails":      {setback{hook: other, code: codes.Unavailable, retries: 2}, 1, 0},
		"its call is lost":                  {setback{hook: other, cause: causeLost, code: codes.Unavailable, retries: 2}, 1, 0},
		"its call is refused":               {setback{hook: other, cause: causeRefused, retries: 2}, 3, 0},
		"its call crosses GOAWAY":           {setback{hook: other, cause: causeUnsent}, 1 + maxUnprocessed, 1 + maxUnprocessed},
		"another provider may implement it": {setback{hook: other, cause: causeUnimplemented, replaceable: true}, unlimited, unlimited},
		"no provider implements it":         {setback{hook: other, cause: causeUnimplemented, retries: 2}, 1, 1},

		"an early notification gets UNAVAILABLE": {setback{hook: connected, early: true, code: codes.Unavailable}, maxDeliveries, 0},
		"an early notification times out":        {setback{hook: connected, early: true, code: codes.DeadlineExceeded}, maxDeliveries, 0},
		"an early notification gets INTERNAL":    {setback{hook: connected, early: true, code: codes.Internal}, maxDeliveries, 0},
		"an early notification is invalid":       {setback{hook: connected, early: true, code: codes.InvalidArgument, retries: 2}, 1, 0},
		"an early notification meets an outage":  {setback{hook: connected, early: true, cause: causeOutage, code: codes.Unknown}, unlimited, 0},
		"an early notification is unprocessed":   {setback{hook: connected, early: true, cause: causeUnsent}, unlimited, unlimited},
	} {
		var s sends
		sent, returned := 0, 0
		for v := (retryDecision{again: true}); v.again && sent < unlimited; sent++ {
			s.counted++
			if s, v = retry(s, c.setback); !v.avoid {
				returned++
			}
		}
		if sent != c.sent || returned != c.returned {
			t.Errorf("%s: sent %d times, with %d returns; want %d and %d", name, sent, returned, c.sent, c.returned)
		}
	}
}

func TestSetbacksOfDifferentKindsShareTheirCounts(t *testing.T) {
	const login = hook.ClientAuthenticate
	for name, c := range map[string]struct {
		before sends
		setback
		after sends
		again bool
	}{
		"an unprocessed send uses up no retry": {
			sends{counted: 2}, setback{hook: hook.MessagePublish, cause: causeUnsent}, sends{counted: 1, unprocessed: 1, repeatable: true}, true,
		},
		"a message that may have been processed is no longer repeatable": {
			sends{counted: 1, repeatable: true}, setback{hook: hook.MessagePublish, code: codes.Unavailable, retries: 1}, sends{counted: 1}, false,
		},
		"a hedge uses up a retry": {
			sends{counted: 2}, setback{hook: login, code: codes.Unavailable, retries: 1}, sends{counted: 2, repeatable: true}, false,
		},
		"an outage restores the retries": {
			sends{counted: 3, repeatable: true}, setback{cause: causeOutage, providers: 2}, sends{outages: 1, repeatable: true}, true,
		},
		"an outage does not repeat a message": {
			sends{counted: 1}, setback{cause: causeOutage, providers: 2}, sends{outages: 1}, false,
		},
		"each provider allows one more outage": {
			sends{outages: 4, repeatable: true}, setback{cause: causeOutage, providers: 2}, sends{outages: 5, repeatable: true}, true,
		},
		"outages are limited": {
			sends{outages: 5, repeatable: true}, setback{cause: causeOutage, providers: 2}, sends{outages: 6, repeatable: true}, false,
		},
	} {
		if after, v := retry(c.before, c.setback); after != c.after || v.again != c.again {
			t.Errorf("%s: got %+v and %+v, want %+v and again: %v", name, after, v, c.after, c.again)
		}
	}
}
