package exhook_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// usualCapacity is the calls per second of usualSite.
const usualCapacity = 180

// limitInForce is when calls have expired at twice the capacity, and the servers have worked off their queues.
const limitInForce = 16 * time.Second

// usualSite has the servers of the benchmark, and hedge_after as in the chart.
func usualSite(sidecars int) sitePlan {
	return sitePlan{servers: 2, workers: 10, sidecars: sidecars, work: taking(20*ms, 200*ms), hooks: exhook.Hooks{HedgeAfter: 200 * ms}}
}

func forSidecars(t *testing.T, test func(t *testing.T, plan sitePlan)) {
	for _, sidecars := range []int{1, 10} {
		t.Run(fmt.Sprint(sidecars, " sidecars"), func(t *testing.T) { test(t, usualSite(sidecars)) })
	}
}

// mqedge never sees how long a call takes without a queue.
func TestUnderLoadStormThatBeginsWithAPause(t *testing.T) {
	var pause period
	plan := sitePlan{servers: 1, workers: 10, work: pause.pausing(taking(100*ms, 300*ms))}
	simulateSite(t, plan, func(t *testing.T, s *site) {
		const capacity = 50
		pause.set(0, 7*time.Second)
		s.wantServed(s.run(offer{hooks: authenticateOnly, rate: 2 * capacity, warmUp: 20, seconds: 20}), capacity*20*9/10)
	})
}

func TestLongUnderLoadDevicesThatAreOnlinePassALoginStorm(t *testing.T) {
	for name, streams := range map[string]uint32{"the limit is full": math.MaxInt32, "the streams are full": 12} {
		t.Run(name, func(t *testing.T) {
			plan := usualSite(1)
			plan.options = []grpc.ServerOption{grpc.MaxConcurrentStreams(streams)}
			simulateSite(t, plan, func(t *testing.T, s *site) {
				storm := s.start(offer{hooks: authenticateOnly, rate: 2 * usualCapacity, seconds: 25})
				time.Sleep(limitInForce)
				s.wantAllServed(s.run(offer{hooks: []hook.Hook{hook.ClientAuthorize, hook.MessagePublish}, rate: usualCapacity / 4, seconds: 8}))
				storm()
			})
		})
	}
}

func TestLongUnderLoadFloodOfAuthorizationsStarvesNothing(t *testing.T) {
	simulateSite(t, usualSite(1), func(t *testing.T, s *site) {
		flood := s.start(offer{hooks: []hook.Hook{hook.ClientAuthorize}, rate: 2 * usualCapacity, seconds: 25})
		time.Sleep(limitInForce)
		s.wantAllServed(s.run(offer{hooks: []hook.Hook{hook.ClientConnect, hook.ClientAuthenticate, hook.ClientDisconnected}, rate: 5, seconds: 8}))
		flood()
	})
}

func TestUnderLoadHookThatHangsDoesNotThrottleTheOthers(t *testing.T) {
	work := func(_ int, call received) (time.Duration, error) {
		if call.hook == hook.MessagePublish {
			return 10 * time.Second, nil
		}
		return 100 * ms, nil
	}
	simulateSite(t, sitePlan{servers: 2, workers: unlimited, work: work}, func(t *testing.T, s *site) {
		messages := s.start(offer{hooks: []hook.Hook{hook.MessagePublish}, rate: 100, seconds: 40})
		time.Sleep(15 * time.Second)
		s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: 100, seconds: 20}))
		messages()
	})
}

// oneServerTakes returns work that is usual at all servers but the first.
func oneServerTakes(d time.Duration) work {
	return func(server int, call received) (time.Duration, error) {
		if server == 0 {
			return d, nil
		}
		return taking(20*ms, 200*ms)(server, call)
	}
}

func TestUnderLoadSlowServerLosesItsCallsUntilItRecovers(t *testing.T) {
	var slow period
	plan := sitePlan{servers: 3, workers: unlimited, work: slow.choosing(oneServerTakes(1500*ms), taking(20*ms, 200*ms))}
	simulateSite(t, plan, func(t *testing.T, s *site) {
		slow.set(2*time.Second, 20*time.Second)
		logins := offer{hooks: authenticateOnly, rate: 60, warmUp: 7, seconds: 15}
		between(t, "a login", s.run(logins).average(), 0, 160*ms)
		s.servers[0].forget()
		s.run(logins)
		if got := len(s.servers[0].got()); got < 60*22/4 {
			t.Errorf("the recovered server got %d calls, want about a third", got)
		}
		s.wantNoEjection()
	})
}

func TestLongUnderLoadHedgesSaveTheLoginsAtAServerThatHangs(t *testing.T) {
	forSidecars(t, func(t *testing.T, plan sitePlan) {
		var hanging period
		plan.servers, plan.work = 3, hanging.choosing(oneServerTakes(time.Minute), plan.work)
		simulateSite(t, plan, func(t *testing.T, s *site) {
			hanging.set(3*time.Second, time.Minute)
			s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: usualCapacity * 85 / 100, seconds: 25}))
		})
	})
}

func TestLongUnderLoadOverloadDoesNotHoldBackOtherServices(t *testing.T) {
	simulateSite(t, usualSite(1), func(t *testing.T, s *site) {
		storm := s.start(offer{hooks: authenticateOnly, rate: 2 * usualCapacity, seconds: 20})
		time.Sleep(limitInForce)
		for range 5 {
			if _, err := s.sidecars[0].invokeIn(1500*ms, "/other.Service/Call", nil); err != nil {
				t.Error(err)
			}
		}
		storm()
	})
}

func TestLongUnderLoadOverloadDoesNotPreventAHandover(t *testing.T) {
	simulateSite(t, usualSite(1), func(t *testing.T, s *site) {
		storm := s.start(offer{hooks: authenticateOnly, rate: 3 * usualCapacity, seconds: 20})
		forClients := func(f func(*grpcrelay.Client)) {
			loop := s.sidecars[0].loop
			loop.event(func() {
				for client := range loop.clients {
					f(client)
				}
			})
		}
		time.Sleep(15 * time.Second)
		forClients((*grpcrelay.Client).PrepareHandover)
		time.Sleep(3 * time.Second)
		ready := false
		forClients(func(client *grpcrelay.Client) { ready = client.HandoverState() == grpcrelay.HandoverReady })
		if !ready {
			t.Error("the connection still has open calls")
		}
		forClients((*grpcrelay.Client).CancelHandover)
		storm()
	})
}
