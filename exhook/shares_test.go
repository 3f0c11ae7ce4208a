package exhook_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

// limitedCapacity is the calls per second of limitedSite.
const limitedCapacity = 25

// limitedSite has one server, whose max_connections is its number of workers.
func limitedSite(workers int) sitePlan {
	average := time.Duration(workers) * time.Second / limitedCapacity
	return sitePlan{servers: 1, workers: workers, maxConnections: workers, work: taking(average*3/4, average*5/4)}
}

func TestLongUnderLoadNoFloodStarvesOtherHooksAtAnyLimit(t *testing.T) {
	streams, inFlight := limitedSite(10), limitedSite(10)
	streams.maxConnections, streams.options, streams.dialsOnce = 0, []grpc.ServerOption{grpc.MaxConcurrentStreams(10)}, true
	inFlight.maxConnections, inFlight.hooks.Limits = 0, exhook.Limits{Deciding: 10, Publish: 10, Notifying: 10}
	hooks := []hook.Hook{hook.ClientAuthorize, hook.ClientAuthenticate, hook.MessagePublish, hook.ClientDisconnected}
	for name, plan := range map[string]sitePlan{"max_connections": limitedSite(10), "one thread": limitedSite(1), "streams": streams, "in_flight": inFlight} {
		for i, flooding := range hooks {
			t.Run(fmt.Sprint(name, " ", flooding), func(t *testing.T) {
				simulateSite(t, plan, func(t *testing.T, s *site) {
					flood := s.start(offer{hooks: []hook.Hook{flooding}, rate: 2 * limitedCapacity, seconds: 16})
					s.wantAllServed(s.run(offer{hooks: slices.Delete(slices.Clone(hooks), i, i+1), rate: 1, seconds: 14}))
					s.wantServed(flood(), 10*limitedCapacity)
					s.wantNoEjection()
				})
			})
		}
	}
}

func TestUnderLoadAcknowledgedNotificationsKeepTheirShareOfMaxConnections(t *testing.T) {
	plan := limitedSite(10)
	plan.hooks.EarlyAck = []hook.Hook{hook.ClientDisconnected}
	simulateSite(t, plan, func(t *testing.T, s *site) {
		storm := s.start(offer{hooks: authenticateOnly, rate: 2 * limitedCapacity, seconds: 12})
		s.run(offer{hooks: plan.hooks.EarlyAck, rate: 1, seconds: 10})
		if left, _ := s.sidecars[0].u.Backlog(); left > 1 {
			t.Errorf("%d notifications wait for the end of the storm", left)
		}
		storm()
	})
}

// Unlike EMQX, a gRPC library cancels a call at its deadline, which is a little earlier for the client than for mqedge.
func TestUnderLoadOtherServicesUseTheCapacityAtMaxConnections(t *testing.T) {
	for name, patience := range map[string]time.Duration{"the client cancels": 4990 * ms, "the client waits": time.Minute} {
		t.Run(name, func(t *testing.T) {
			simulateSite(t, limitedSite(10), func(t *testing.T, s *site) {
				const seconds = 30
				var answered atomic.Int64
				var calls sync.WaitGroup
				for range 2 * limitedCapacity * seconds {
					calls.Go(func() {
						ctx, cancel := context.WithTimeout(t.Context(), patience)
						defer cancel()
						ctx = announcedDeadline{ctx, time.Now().Add(5 * time.Second)}
						if s.sidecars[0].conn.Invoke(ctx, "/other.Service/Call", new([]byte), new([]byte)) == nil {
							answered.Add(1)
						}
					})
					time.Sleep(time.Second / (2 * limitedCapacity))
				}
				calls.Wait()
				if got, want := answered.Load(), int64(limitedCapacity*seconds*9/10); got < want {
					t.Errorf("%d calls were answered, want at least %d", got, want)
				}
				if got := s.sidecars[0].u.Status().OtherCalls(); got.Expired < got.Ended/4 || got.Expired >= got.Ended {
					t.Errorf("the status has %+v, want about half of the calls to have expired", got)
				}
				s.wantNoEjection()
			})
		})
	}
}

func TestAServerIsNotBlamedForTheDeadlineOfACallThatWasHeldBack(t *testing.T) {
	plan := limitedSite(1)
	plan.work = func(_ int, call received) (time.Duration, error) {
		if call.hook == hook.ClientAuthorize {
			return 4 * time.Second, nil
		}
		return 600 * ms, status.Error(codes.DeadlineExceeded, "Deadline Exceeded")
	}
	simulateSite(t, plan, func(t *testing.T, s *site) {
		slow := s.start(offer{hooks: []hook.Hook{hook.ClientAuthorize}, rate: 1, seconds: 1})
		time.Sleep(100 * ms)
		s.device(authenticateOnly)
		s.wantAllServed(slow())
		time.Sleep(time.Second) // The status follows with the next tick.
		got := s.sidecars[0].u.Status()
		if failures := got.Providers[0].Failures; failures != 0 {
			t.Errorf("the server has %d failures", failures)
		}
		if !slices.ContainsFunc(got.Hooks, func(h exhook.HookStatus) bool { return h.Fallbacks == 1 }) {
			t.Error("on_failure was not applied")
		}
	})
}
