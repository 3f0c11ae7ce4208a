package exhook_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const failTimeout = 10 * time.Second

type answerFunc = func(context.Context, received, []byte) ([]byte, error)

// withEjected runs a test with two providers of these hooks. The first answers badly and has been ejected for it. Probes succeed.
func withEjected(t *testing.T, hooks []hook.Hook, bad answerFunc, test func(t *testing.T, r *rig, ejected, other *provider)) {
	synctest.Test(t, func(t *testing.T) {
		var names []string
		for _, h := range hooks {
			names = append(names, h.String())
		}
		in := newPipes()
		a, b := aProviderIn(t, in, "a", names...), aProviderIn(t, in, "b", names...)
		r := aRig(t, setup{pool: balancer.Options{Policy: balancer.RoundRobin, MaxFails: 3, FailTimeout: failTimeout}}, a, b)
		r.mustLoad(node1)
		a.answers(bad)
		r.traffic(5*time.Second, hooks...)
		if r.pool.Status().Endpoints[0].Up {
			t.Fatal("the provider was not ejected")
		}
		a.forget()
		test(t, r, a, b)
	})
}

// traffic makes ten calls a second, and returns how many failed. Each hook is called twice in a row, so round robin gives it to both
// providers.
func (r *rig) traffic(d time.Duration, hooks ...hook.Hook) int {
	const pause = 100 * time.Millisecond
	var failed atomic.Int64
	var calling sync.WaitGroup
	for i := range int(d / pause) {
		calling.Go(func() {
			if _, err := r.call(hooks[i/2%len(hooks)], fmt.Sprint("c", i), "t"); err != nil {
				failed.Add(1)
			}
		})
		time.Sleep(pause)
	}
	calling.Wait()
	return int(failed.Load())
}

// stuck answers nothing, like a provider without a free thread.
func stuck(ctx context.Context, _ received, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAnEjectedProviderFailsFewCallsUntilItWorksAgain(t *testing.T) {
	const rounds = 3
	failing := func(_ context.Context, h received, _ []byte) ([]byte, error) {
		if h.hook == hook.ProviderLoaded {
			return nil, nil
		}
		return nil, grpcstatus.Error(codes.Internal, "the database is down")
	}
	hangsOnMessages := func(ctx context.Context, h received, q []byte) ([]byte, error) {
		if h.hook == hook.MessagePublish {
			return stuck(ctx, h, q)
		}
		return nil, nil
	}
	both := []hook.Hook{hook.ClientAuthenticate, hook.MessagePublish}
	for name, c := range map[string]struct {
		hooks     []hook.Hook
		bad       answerFunc
		maxFailed int
	}{
		"all threads stuck":                     {both, stuck, 0},
		"all threads stuck, only messages":      {[]hook.Hook{hook.MessagePublish}, stuck, 0},
		"all threads stuck, only notifications": {[]hook.Hook{hook.ClientConnected}, stuck, 0},
		"hooks hang":                            {both, hang, 0},
		"hooks fail":                            {both, failing, 0},
		"hooks hang, only messages":             {[]hook.Hook{hook.MessagePublish}, hang, rounds},
		"only messages hang":                    {both, hangsOnMessages, rounds},
	} {
		t.Run(name, func(t *testing.T) {
			withEjected(t, c.hooks, c.bad, func(t *testing.T, r *rig, p, _ *provider) {
				if n := r.traffic(rounds*failTimeout, c.hooks...); n > c.maxFailed {
					t.Errorf("%d calls failed, want at most %d", n, c.maxFailed)
				}
				p.answers(nil)
				r.traffic(2*failTimeout, c.hooks...)
				p.forget()
				if failed := r.traffic(2*time.Second, c.hooks...); failed > 0 || len(p.got()) != 10 || r.status(p.addr).Reason != "" {
					t.Errorf("after its recovery it got %d of 20 calls, and %d failed: %+v", len(p.got()), failed, r.status(p.addr))
				}
			})
		})
	}
}

func TestAStuckProviderStaysEjectedAlthoughItPassesProbes(t *testing.T) {
	withEjected(t, []hook.Hook{hook.ClientAuthenticate}, stuck, func(t *testing.T, r *rig, p, _ *provider) {
		for range 30 {
			time.Sleep(time.Second)
			if r.pool.Status().Endpoints[0].Up {
				t.Fatal("it was restored")
			}
		}
		if e := r.pool.Status().Endpoints[0]; !strings.Contains(e.Reason, "OnProviderLoaded: DeadlineExceeded") {
			t.Errorf("the reason is %q", e.Reason)
		}
		p.answers(nil)
		time.Sleep(failTimeout + time.Second)
		if e, s := r.pool.Status().Endpoints[0], r.status(p.addr); !e.Up || s.Reason != "on trial after an ejection: 0 of 10 calls answered" {
			t.Errorf("after its recovery without calls: %+v, %+v", e, s)
		}
	})
}

func TestAProviderOnTrialGetsMessagesAfterTenSecondsWithoutLogins(t *testing.T) {
	withEjected(t, []hook.Hook{hook.ClientAuthenticate, hook.MessagePublish}, stuck, func(t *testing.T, r *rig, p, _ *provider) {
		p.answers(nil)
		testwait.Until(t, "the trial has begun", func() bool { return r.pool.Status().Endpoints[0].Up })
		p.forget()
		r.traffic(9*time.Second, hook.MessagePublish)
		if n := len(p.got(hook.MessagePublish)); n > 0 {
			t.Errorf("it got %d messages before any login", n)
		}
		r.traffic(2*time.Second, hook.MessagePublish)
		if len(p.got(hook.MessagePublish)) == 0 {
			t.Error("it still gets no messages")
		}
	})
}

func TestAProviderOnTrialTakesAllCallsIfThereIsNoOther(t *testing.T) {
	hooks := []hook.Hook{hook.MessagePublish, hook.ClientAuthenticate}
	withEjected(t, hooks, stuck, func(t *testing.T, r *rig, p, other *provider) {
		p.answers(after(time.Second, "", nil))
		time.Sleep(failTimeout + 2*time.Second)
		other.kill()
		synctest.Wait()
		if n := r.traffic(time.Second, hooks...); n > 0 {
			t.Errorf("%d calls failed", n)
		}
	})
}

func TestACallWaitsForABusyProviderInsteadOfGoingToAnEjectedOne(t *testing.T) {
	withEjected(t, []hook.Hook{hook.MessagePublish}, stuck, func(t *testing.T, r *rig, _, other *provider) {
		r.configure(exhook.Settings{Dial: r.dialProvider, Hooks: &exhook.Hooks{Limits: exhook.Limits{Publish: 1}}})
		other.answers(after(200*time.Millisecond, "", nil))
		if n := r.traffic(time.Second, hook.MessagePublish); n > 0 {
			t.Errorf("%d calls failed", n)
		}
	})
}

func TestOnProviderUnloadedWaitsForTheOnProviderLoadedOfATrial(t *testing.T) {
	withEjected(t, []hook.Hook{hook.ClientAuthenticate}, stuck, func(t *testing.T, r *rig, p, _ *provider) {
		testwait.Until(t, "a trial", func() bool { return len(p.got(hook.ProviderLoaded)) == 1 })
		r.mustCall(hook.ProviderUnloaded, "", "")
		time.Sleep(time.Second)
		if len(p.got(hook.ProviderUnloaded)) > 0 {
			t.Fatal("both calls are in flight")
		}
		testwait.Until(t, "OnProviderUnloaded", func() bool { return len(p.got(hook.ProviderUnloaded)) == 1 })
	})
}

func TestAHungProviderIsEjectedByItsThirdTimeoutHoweverRareCallsAre(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		hung, other := in.provider(t, "client.authenticate"), in.provider(t, "client.authenticate")
		hung.answers(hang)
		r := aRig(t, setup{pool: balancer.Options{Policy: balancer.RoundRobin, MaxFails: 3, FailTimeout: failTimeout}}, hung, other)
		r.mustLoad(node1)
		for i := 0; r.pool.Status().Endpoints[0].Up && i < 20; i++ {
			time.Sleep(time.Minute)
			r.call(hook.ClientAuthenticate, "c", "")
			synctest.Wait()
		}
		if n := len(hung.got(hook.ClientAuthenticate)); n != 3 {
			t.Errorf("it got %d calls", n)
		}
	})
}
