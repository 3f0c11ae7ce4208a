package exhook_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// usualCapacity is the calls per second of usualSite.
const usualCapacity = 180

// usualSite has the servers of the benchmark, and the settings of the guide.
func usualSite(sidecars int) sitePlan {
	return sitePlan{servers: 2, workers: 10, sidecars: sidecars, work: taking(20*ms, 200*ms), hooks: exhook.Hooks{HedgeAfter: 200 * ms}}
}

func forSidecars(t *testing.T, test func(t *testing.T, plan sitePlan)) {
	for _, sidecars := range []int{1, 10} {
		t.Run(fmt.Sprint(sidecars, " sidecars"), func(t *testing.T) { test(t, usualSite(sidecars)) })
	}
}

func TestUnderLoadStormUsesTheCapacityForWholeLogins(t *testing.T) {
	for _, login := range [][]hook.Hook{authenticateOnly, wholeLogin, wholeLogin[1:]} {
		forSidecars(t, func(t *testing.T, plan sitePlan) {
			simulateSite(t, plan, func(t *testing.T, s *site) {
				capacity := usualCapacity / len(login)
				result := s.run(offer{hooks: login, rate: 3 * capacity, warmUp: 15, seconds: 25})
				if plan.sidecars > 1 { // Each has only a tenth of the calls to measure, so the results vary more.
					s.wantServed(result, capacity*25*3/4)
					return
				}
				s.wantServed(result, capacity*25*95/100)
				between(t, "a login", result.average(), 0, time.Duration(len(login))*800*ms)
				s.wantNoEjection()
			})
		})
	}
}

func TestUnderLoadStormAtSlowServers(t *testing.T) {
	for name, c := range map[string]struct {
		sitePlan
		capacity int
	}{
		"calls of 2 s":           {sitePlan{servers: 2, workers: 20, work: taking(1800*ms, 2200*ms)}, 20},
		"single threads":         {sitePlan{servers: 2, workers: 1, work: taking(100*ms, 300*ms)}, 10},
		"one worker per sidecar": {sitePlan{servers: 2, workers: 10, sidecars: 10, work: taking(200*ms, 600*ms)}, 50},
		"a short timeout":        {sitePlan{servers: 1, workers: 10, work: taking(20*ms, 200*ms), hooks: exhook.Hooks{Timeout: 500 * ms}}, 90},
	} {
		t.Run(name, func(t *testing.T) {
			simulateSite(t, c.sitePlan, func(t *testing.T, s *site) {
				s.wantServed(s.run(offer{hooks: authenticateOnly, rate: 3 * c.capacity, warmUp: 20, seconds: 50}), c.capacity*50*70/100)
			})
		})
	}
}

func TestUnderLoadStormThatBeginsWithAPause(t *testing.T) {
	forSidecars(t, func(t *testing.T, plan sitePlan) {
		var pause period
		plan.work = pause.pausing(plan.work)
		simulateSite(t, plan, func(t *testing.T, s *site) {
			pause.set(0, 7*time.Second)
			s.wantServed(s.run(offer{hooks: authenticateOnly, rate: 2 * usualCapacity, warmUp: 15, seconds: 25}), usualCapacity*25*9/10)
		})
	})
}

func TestUnderLoadLoginsPassTooManyMessages(t *testing.T) {
	forSidecars(t, func(t *testing.T, plan sitePlan) {
		simulateSite(t, plan, func(t *testing.T, s *site) {
			messages := s.start(offer{hooks: []hook.Hook{hook.MessagePublish}, rate: 2 * usualCapacity, seconds: 35})
			s.wantAllServed(s.run(offer{hooks: wholeLogin, rate: 3, warmUp: 12, seconds: 20}))
			s.wantServed(messages(), usualCapacity*35*8/10)
		})
	})
}

func TestUnderLoadDevicesThatAreOnlinePassALoginStorm(t *testing.T) {
	for name, streams := range map[string]uint32{"the limit is full": math.MaxInt32, "the streams are full": 12} {
		t.Run(name, func(t *testing.T) {
			plan := usualSite(1)
			plan.options = []grpc.ServerOption{grpc.MaxConcurrentStreams(streams)}
			simulateSite(t, plan, func(t *testing.T, s *site) {
				storm := s.start(offer{hooks: authenticateOnly, rate: 2 * usualCapacity, seconds: 25})
				s.wantAllServed(s.run(offer{hooks: []hook.Hook{hook.ClientAuthorize, hook.MessagePublish}, rate: usualCapacity / 4, seconds: 20}))
				storm()
			})
		})
	}
}

func TestUnderLoadFloodOfAuthorizationsStarvesNothing(t *testing.T) {
	simulateSite(t, usualSite(1), func(t *testing.T, s *site) {
		flood := s.start(offer{hooks: []hook.Hook{hook.ClientAuthorize}, rate: 2 * usualCapacity, seconds: 25})
		s.wantAllServed(s.run(offer{hooks: []hook.Hook{hook.ClientConnect, hook.ClientAuthenticate, hook.ClientDisconnected}, rate: 5, warmUp: 5, seconds: 15}))
		flood()
	})
}

func TestUnderLoadPauseCostsNoLogin(t *testing.T) {
	for _, length := range []time.Duration{2 * time.Second, 3500 * ms} {
		forSidecars(t, func(t *testing.T, plan sitePlan) {
			var pause period
			plan.work = pause.pausing(plan.work)
			simulateSite(t, plan, func(t *testing.T, s *site) {
				pause.set(3*time.Second, length)
				s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: usualCapacity * 85 / 100, seconds: 35}))
				s.wantNoEjection()
			})
		})
	}
}

func TestUnderLoadHedgesDoNotOverloadServersThatAreSlowerThanHedgeAfter(t *testing.T) {
	forSidecars(t, func(t *testing.T, plan sitePlan) {
		plan.work = taking(200*ms, 600*ms) // The capacity is 50 calls a second.
		simulateSite(t, plan, func(t *testing.T, s *site) {
			result := s.run(offer{hooks: authenticateOnly, rate: 42, seconds: 60})
			s.wantAllServed(result)
			between(t, "a login", result.average(), 0, time.Second)
			s.wantNoEjection()
		})
	})
}

func TestUnderLoadServerWithRoomIsNotThrottled(t *testing.T) {
	heavyTail := func(int, received) (time.Duration, error) {
		return min(time.Duration(math.Exp(rand.NormFloat64()/2)*float64(time.Second)), 4*time.Second), nil
	}
	for name, c := range map[string]struct {
		work          work
		rate, seconds int
		average       time.Duration
	}{
		"calls of 2 s":           {taking(2000*ms, 2000*ms), 300, 12, 2000 * ms},
		"calls of 4 s":           {taking(3800*ms, 4200*ms), 50, 40, 4000 * ms},
		"a jump to 5,000":        {taking(20*ms, 200*ms), 5000, 2, 110 * ms},
		"few calls that vary":    {taking(200*ms, 3000*ms), 5, 300, 1600 * ms},
		"calls with a long tail": {heavyTail, 50, 60, 1130 * ms},
		"calls of 400 ms":        {taking(400*ms, 400*ms), 200, 12, 400 * ms},
	} {
		for _, earlier := range []string{"the same", "fast"} {
			t.Run(name+" after "+earlier, func(t *testing.T) {
				var loaded period
				plan := sitePlan{servers: 1, workers: unlimited, work: c.work}
				if earlier == "fast" {
					plan.work = loaded.choosing(c.work, taking(ms, 2*ms))
				}
				simulateSite(t, plan, func(t *testing.T, s *site) {
					s.run(offer{hooks: authenticateOnly, rate: 1, seconds: 30})
					loaded.set(0, time.Hour)
					result := s.run(offer{hooks: authenticateOnly, rate: c.rate, seconds: c.seconds})
					s.wantAllServed(result)
					between(t, "a call", result.average(), 0, c.average*11/10)
				})
			})
		}
	}
}

func TestUnderLoadServerWithRoomSlowsDownGradually(t *testing.T) {
	var slowing period
	work := func(int, received) (time.Duration, error) { return 2010*ms - slowing.left()/10, nil }
	simulateSite(t, sitePlan{servers: 1, workers: unlimited, work: work}, func(t *testing.T, s *site) {
		slowing.set(0, 20*time.Second)
		s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: 100, seconds: 40}))
	})
}

func TestUnderLoadServerWithRoomGetsItsCallsBackAfterALongPause(t *testing.T) {
	var pause period
	simulateSite(t, sitePlan{servers: 2, workers: unlimited, work: pause.pausing(taking(900*ms, 1100*ms))}, func(t *testing.T, s *site) {
		pause.set(5*time.Second, 15*time.Second)
		s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: 100, warmUp: 25, seconds: 15}))
		s.wantNoEjection()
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

func TestUnderLoadHedgesSaveTheLoginsAtAServerThatHangs(t *testing.T) {
	forSidecars(t, func(t *testing.T, plan sitePlan) {
		var hanging period
		plan.servers, plan.work = 3, hanging.choosing(oneServerTakes(time.Minute), plan.work)
		simulateSite(t, plan, func(t *testing.T, s *site) {
			hanging.set(3*time.Second, time.Minute)
			s.wantAllServed(s.run(offer{hooks: authenticateOnly, rate: usualCapacity * 85 / 100, seconds: 25}))
		})
	})
}

func TestUnderLoadOverloadDoesNotHoldBackOtherServices(t *testing.T) {
	simulateSite(t, usualSite(1), func(t *testing.T, s *site) {
		storm := s.start(offer{hooks: authenticateOnly, rate: 2 * usualCapacity, seconds: 15})
		time.Sleep(8 * time.Second)
		for range 5 {
			if _, err := s.sidecars[0].invokeIn(1500*ms, "/other.Service/Call", nil); err != nil {
				t.Error(err)
			}
		}
		storm()
	})
}

func TestUnderLoadOverloadDoesNotPreventAHandover(t *testing.T) {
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
