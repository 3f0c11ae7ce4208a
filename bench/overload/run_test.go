package overload

import (
	"context"
	"math"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/bench/hook"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// simulate applies a load to one server for 100 s of simulated time. The proxy refuses calls that have waited for maxWait.
func simulate(t *testing.T, opts Options, maxWait time.Duration) (r Result) {
	opts.WarmUp, opts.For = 30*time.Second, 100*time.Second
	synctest.Test(t, func(t *testing.T) {
		p := newPool()
		n := nodeWith(func(r *http.Request) ([]byte, string) {
			if r.URL.Path == hook.ProviderLoaded {
				return hook.LoginHooksAnswer(), "0"
			}
			ctx, cancel := context.WithTimeout(r.Context(), maxWait)
			defer cancel()
			began := time.Now()
			_ = p.work(ctx, randomWork())
			if leftTheQueue := time.Since(began) == maxWait; leftTheQueue {
				return refuses(r)
			}
			return relays(r)
		})
		r = must.Value(run(t.Context(), n, opts))(t)
	})
	return r
}

func wantRate(t *testing.T, what string, count int, rate float64) {
	t.Helper()
	if got := float64(count) / 100; math.Abs(got-rate) > 0.08*rate {
		t.Errorf("%.1f %s a second, want about %.1f", got, what, rate)
	}
}

func TestEverythingSucceedsBelowTheCapacity(t *testing.T) {
	r := simulate(t, Options{Logins: 8, Messages: 20}, requestTimeout)
	wantRate(t, "logins", r.Logins, 8)
	wantRate(t, "messages", r.Messages, 20)
	if r.Complete != r.Logins || r.AnsweredMessages != r.Messages {
		t.Errorf("%+v", r)
	}
}

func TestAShortQueueReachesTheStatedCapacity(t *testing.T) {
	r := simulate(t, Options{Messages: 2 * ServerCapacity}, time.Second)
	wantRate(t, "responses", r.AnsweredMessages, ServerCapacity)
}

func TestLoginsKeepArrivingWhileALongQueueFailsThem(t *testing.T) {
	rate := 3 * ServerCapacity / LoginCalls
	r := simulate(t, Options{Logins: rate}, requestTimeout)
	wantRate(t, "logins", r.Logins, rate)
	if r.Accepted != 0 {
		t.Errorf("%+v, want no accepted login", r)
	}
}
