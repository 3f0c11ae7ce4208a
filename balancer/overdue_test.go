package balancer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// eachSeed runs a simulation in fake time. The seed decides the situation; the pool's own draws are not seeded.
func eachSeed(t *testing.T, simulate func(*testing.T, *rand.Rand)) {
	seeds := uint64(20)
	if testneed.Long() {
		seeds = 500
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { simulate(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// arrivals are devices that each make one attempt. Times are in milliseconds.
type arrivals struct {
	devices, over, patience int
	loginTime               func(addr string) int
}

// run reports the logins as package reach does, and counts the accepted ones by address.
func (a arrivals) run(t *testing.T, p *balancer.Pool, random *rand.Rand) map[string]int {
	const overdueEvery = 3000
	accepted := make(map[string]int)
	events := make([][]func(), a.over+a.patience+1)
	schedule := func(at int, event func()) { events[at] = append(events[at], event) }
	for range a.devices {
		began := random.IntN(a.over)
		schedule(began, func() {
			l := pick(t, p)
			takes := a.loginTime(l.Addr())
			lasts := min(takes, a.patience)
			for waited := overdueEvery; waited < lasts; waited += overdueEvery {
				schedule(began+waited, func() { l.LoginOverdue(0, 1, time.Duration(waited)*time.Millisecond) })
			}
			schedule(began+lasts, func() {
				if takes > a.patience {
					l.Done(balancer.Broken)
					return
				}
				l.LoginAccepted(0)
				accepted[l.Addr()]++
			})
		})
	}
	for _, due := range events {
		for _, event := range due {
			event()
		}
	}
	return accepted
}

func TestSimulatedHangingLoginsDoNotAttractTheFleet(t *testing.T) {
	eachSeed(t, func(t *testing.T, random *rand.Rand) {
		devices := 120 << random.IntN(7)
		p := newPool(balancer.Options{}, endpoints(1, 1))
		fill(t, p, devices)
		p.Update(endpoints(1, 1, 1))
		times := map[string]int{"A": 1 + random.IntN(500), "B": 1 + random.IntN(8000), "C": 15_000}
		a := arrivals{devices: devices, over: 120_000, patience: 10_000, loginTime: func(addr string) int { return times[addr] }}
		if got := a.run(t, p, random); got["A"]+got["B"] < devices*2/3 {
			t.Errorf("of %d devices, these have connected: %v", devices, got)
		}
	})
}

func TestSimulatedSlowLoginsEverywhereSpreadEvenly(t *testing.T) {
	eachSeed(t, func(t *testing.T, random *rand.Rand) {
		nodes, share, usual := 2+random.IntN(5), 20<<random.IntN(7), 2000+random.IntN(35_000)
		p := newPool(balancer.Options{}, numbered(nodes))
		a := arrivals{devices: nodes * share, over: 1000 + random.IntN(120_000), patience: 60_000}
		a.loginTime = func(string) int { return usual + random.IntN(usual/2) }
		got := a.run(t, p, random)
		for _, n := range got {
			if n > share+share/10+5 {
				t.Fatalf("logins of %d ms, arriving over %d ms, are spread as %v", usual, a.over, got)
			}
		}
	})
}

func TestOverdueLoginsAndOutagesLeaveFixedOrdersAndBackupsAlone(t *testing.T) {
	withBackup := endpoints(1, 1)
	withBackup[1].Backup = true
	for name, p := range map[string]*balancer.Pool{
		"first":       newPool(balancer.Options{Policy: balancer.First, MaxFails: 1}, endpoints(1, 1)),
		"strict hash": newPool(balancer.Options{Policy: balancer.Hash, Strict: true, MaxFails: 1}, endpoints(1, 1)),
		"backup":      newPool(balancer.Options{MaxFails: 1}, withBackup),
	} {
		info := balancer.PickInfo{Key: 1}
		home := must.Value(p.Pick(info))(t)
		restart(t, p, home.Addr(), 0)
		restart(t, p, home.Addr(), 0)
		for range 100 {
			home.LoginOverdue(info.Key, 1, 3*time.Second)
			if l := must.Value(p.Pick(info))(t); l.Addr() != home.Addr() {
				t.Fatalf("%s: the client has left its endpoint", name)
			}
		}
	}
}

func TestSeveralHangingLoginsInARowCountAsASlowResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{}, endpoints(1, 1))
		hang := func(clients ...balancer.Key) {
			for _, client := range clients {
				l := takeAt(t, p, "A")
				for waited := 3 * time.Second; waited <= 30*time.Second; waited += 3 * time.Second {
					l.LoginOverdue(0, client, waited)
				}
				l.Done(balancer.Broken)
			}
		}
		want := func(situation string, seconds float64) {
			t.Helper()
			if s := status(t, p, "A"); s.AnswerSeconds != seconds || s.LoginsHang != (seconds == 30) {
				t.Errorf("%s: the response time is %v s, want %v s; logins hang: %v", situation, s.AnswerSeconds, seconds, s.LoginsHang)
			}
		}
		for client := range balancer.Key(20) {
			workAt(t, p, "A")
			hang(client, client, client)
		}
		want("single devices hang again and again", 0.001)
		hang(1, 2)
		time.Sleep(time.Minute)
		want("all logins hang", 30)
		workAt(t, p, "A")
		want("it has recovered", 0.001)
		hang(1, 2, 3)
		time.Sleep(6 * time.Minute)
		want("it has had no client for long", 0.001)
	})
}
