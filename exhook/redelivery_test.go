package exhook_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

var connectedOnly = []hook.Hook{hook.ClientConnected}

func storingSite(w work) sitePlan {
	return sitePlan{servers: 2, workers: 10, work: w, hooks: exhook.Hooks{EarlyAck: []hook.Hook{hook.ClientConnected, hook.MessageDelivered}}}
}

// failingIf fails some calls, and answers the others quickly.
func failingIf(code codes.Code, fails func(received) bool) work {
	return func(_ int, call received) (time.Duration, error) {
		if fails(call) {
			return ms, grpcstatus.Error(code, "cannot store it")
		}
		return 10 * ms, nil
	}
}

func (s *site) wantStoredAfter(wait time.Duration, want int) {
	s.t.Helper()
	time.Sleep(wait)
	if got := int(s.finished.Load()); got != want {
		s.t.Errorf("%d notifications are stored, want %d", got, want)
	}
}

// received returns the calls that all servers have got.
func (s *site) received() (all []received) {
	for _, p := range s.servers {
		all = append(all, p.got()...)
	}
	return all
}

func TestNotificationsUseTheCapacityOfSlowServers(t *testing.T) {
	for workers, w := range map[int]work{10: taking(20*ms, 400*ms), unlimited: taking(2000*ms, 2000*ms)} {
		plan := storingSite(w)
		plan.workers = workers
		simulateSite(t, plan, func(t *testing.T, s *site) {
			s.wantStoredAfter(3*time.Second, s.run(offer{hooks: connectedOnly, rate: 85, seconds: 30}).served)
		})
	}
}

func TestABacklogOfNotificationsDoesNotHoldUpLogins(t *testing.T) {
	simulateSite(t, storingSite(taking(20*ms, 200*ms)), func(t *testing.T, s *site) {
		s.run(offer{hooks: connectedOnly, rate: 2000, seconds: 1})
		logins := s.run(offer{hooks: authenticateOnly, rate: 10, seconds: 8})
		s.wantAllServed(logins)
		between(t, "a login", logins.average(), 0, time.Second)
	})
}

func TestNotificationsWaitThroughAnOutage(t *testing.T) {
	for _, code := range []codes.Code{codes.Unavailable, codes.Unknown} {
		var outage period
		simulateSite(t, storingSite(failingIf(code, func(received) bool { return outage.left() > 0 })), func(t *testing.T, s *site) {
			outage.set(2*time.Second, time.Minute)
			sent := s.run(offer{hooks: connectedOnly, rate: 20, seconds: 30}).served
			s.wantStoredAfter(45*time.Second, sent)
			if calls := len(s.received()); calls > 5*sent {
				t.Errorf("%v: %d notifications caused %d calls", code, sent, calls)
			}
		})
	}
}

func TestANotificationThatFailsAmongOthersGetsThreeTries(t *testing.T) {
	isBad := func(call received) bool { return call.topic == "bad" }
	for code, tries := range map[codes.Code]int{codes.Unavailable: 3, codes.Unknown: 3, codes.InvalidArgument: 1} {
		simulateSite(t, storingSite(failingIf(code, isBad)), func(t *testing.T, s *site) {
			r := s.sidecars[0]
			r.mustCall(hook.MessageDelivered, "c", "bad")
			r.mustCall(hook.MessageDelivered, "c", "good")
			s.wantStoredAfter(time.Second, 1+s.run(offer{hooks: []hook.Hook{hook.MessageDelivered}, rate: 10, seconds: 2}).served)
			bad := slices.DeleteFunc(s.received(), func(call received) bool { return !isBad(call) })
			if dropped := r.hookStatus("message.delivered").EarlyDropped; len(bad) != tries || dropped != 1 {
				t.Errorf("%v: %d tries and %d dropped, want %d and 1", code, len(bad), dropped, tries)
			}
			s.wantNoEjection()
		})
	}
}

func TestABadNotificationDoesNotBlockTheOnlyClient(t *testing.T) {
	simulateSite(t, storingSite(failingIf(codes.Unknown, func(call received) bool { return call.topic == "bad" })), func(t *testing.T, s *site) {
		s.sidecars[0].mustCall(hook.MessageDelivered, "c", "bad")
		s.sidecars[0].mustCall(hook.MessageDelivered, "c", "good")
		s.wantStoredAfter(9*time.Second, 0) // It may be an outage.
		s.wantStoredAfter(5*time.Second, 1)
	})
}

func TestABrokenHandlerDoesNotBlockTheOtherHooks(t *testing.T) {
	broken := failingIf(codes.Unknown, func(call received) bool { return call.hook == hook.ClientConnected })
	simulateSite(t, storingSite(broken), func(t *testing.T, s *site) {
		devices := s.run(offer{hooks: []hook.Hook{hook.MessageDelivered, hook.ClientConnected, hook.MessageDelivered}, rate: 5, seconds: 15})
		s.wantStoredAfter(5*time.Second, 2*devices.served)
	})
}

func TestAQueueFullOfBadNotificationsMakesRoom(t *testing.T) {
	plan := storingSite(failingIf(codes.Unavailable, func(call received) bool { return call.topic == "bad" }))
	plan.hooks.EarlyAckQueue = 5
	simulateSite(t, plan, func(t *testing.T, s *site) {
		for i := range 6 {
			s.sidecars[0].mustCall(hook.MessageDelivered, fmt.Sprint(i), "bad")
		}
		time.Sleep(5 * time.Second)
		s.sidecars[0].mustCall(hook.MessageDelivered, "c", "good")
		s.wantStoredAfter(time.Second, 1)
	})
}

// grpcio does this with maximum_concurrent_rpcs.
func TestAServerThatRefusesExcessNotificationsLosesNone(t *testing.T) {
	var running atomic.Int32
	plan := storingSite(func(int, received) (time.Duration, error) {
		defer running.Add(-1)
		if running.Add(1) > 10 {
			return 0, grpcstatus.Error(codes.ResourceExhausted, "too many calls")
		}
		time.Sleep(50 * ms)
		return 0, nil
	})
	plan.servers, plan.workers = 1, unlimited
	simulateSite(t, plan, func(t *testing.T, s *site) {
		s.wantStoredAfter(10*time.Second, s.run(offer{hooks: connectedOnly, rate: 1000, seconds: 1}).served)
	})
}

func TestFailingNotificationsDoNotEjectAServerThatAnswersLogins(t *testing.T) {
	broken := failingIf(codes.Unavailable, func(call received) bool { return call.hook == hook.ClientConnected })
	simulateSite(t, storingSite(broken), func(t *testing.T, s *site) {
		logins := s.start(offer{hooks: authenticateOnly, rate: 20, seconds: 8})
		time.Sleep(2 * time.Second)
		s.run(offer{hooks: connectedOnly, rate: 200, seconds: 2})
		s.wantAllServed(logins())
		s.wantNoEjection()
	})
}
