package exhook_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The sweep only shows that mqedge does no harm. These tests use its models to show what mqedge gains once its limits are in force.

const (
	stormWarmUp = 30 * time.Second
	stormWindow = 30 * time.Second
)

// sidecarCounts returns the numbers of sidecars to simulate. Ten take most of the time, so they are left to the full size.
func sidecarCounts() []int {
	if testneed.Long() {
		return []int{1, 10}
	}
	return []int{1}
}

// benchmarkSite has the servers of the benchmark, and hedge_after as in the chart.
func benchmarkSite(sidecars int, login []hook.Hook) modelSite {
	s := modelSite{
		seed: 1, servers: 3, workers: 10, sidecars: sidecars, settings: exhook.Hooks{HedgeAfter: 200 * ms},
		login: login, jitter: 0.8, warmUp: stormWarmUp, length: stormWarmUp + stormWindow,
	}
	s.setWork(110 * ms)
	return s
}

func (s *modelSite) setWork(work time.Duration) {
	s.work = make(map[hook.Hook]time.Duration)
	for _, h := range s.hooks() {
		s.work[h] = work
	}
}

// loginCapacity returns the logins per second that the servers can handle, if all hooks take equally long.
func (s modelSite) loginCapacity() float64 {
	return float64(s.servers*s.workers) / s.work[hook.ClientAuthenticate].Seconds() / float64(len(s.login))
}

// storm offers three times the capacity, and wants a share of the capacity to end as logins.
func (s modelSite) storm(t *testing.T, share float64) outcome {
	t.Helper()
	s.rate = 3 * s.loginCapacity()
	got, possible := s.run(t, newSidecar), s.loginCapacity()*stormWindow.Seconds()
	t.Logf("%d logins of %.0f possible ones, in %v on average", got.served, possible, got.average().Round(ms))
	if float64(got.served) < share*possible {
		t.Errorf("want at least %.0f", share*possible)
	}
	return got
}

func (o outcome) average() time.Duration { return o.took / time.Duration(max(o.served, 1)) }

func TestLongASimulatedStormUsesTheCapacityForWholeLogins(t *testing.T) {
	for _, login := range [][]hook.Hook{authenticateOnly, wholeLogin, wholeLogin[1:]} {
		t.Run(fmt.Sprint(len(login), " hooks"), func(t *testing.T) {
			got := benchmarkSite(1, login).storm(t, 0.95)
			between(t, "a login", got.average(), 0, time.Duration(len(login))*800*ms)
			if testneed.Long() {
				benchmarkSite(10, login).storm(t, 0.75) // Each sidecar has only a tenth of the calls to measure.
			}
		})
	}
}

func TestLongAStormUsesTheCapacityAtMaxConnections(t *testing.T) {
	for _, withoutExHook := range []bool{false, true} {
		s := benchmarkSite(1, authenticateOnly)
		s.maxConnections, s.withoutExHook = s.workers, withoutExHook
		s.storm(t, 0.95)
	}
}

func TestLongAStormUsesTheCapacityOfSlowServers(t *testing.T) {
	for name, c := range map[string]struct {
		workers, sidecars int
		work, timeout     time.Duration
		jitter            float64
	}{
		"calls of 2 s":           {workers: 20, sidecars: 1, work: 2000 * ms, jitter: 0.1},
		"single threads":         {workers: 1, sidecars: 1, work: 200 * ms, jitter: 0.5},
		"one worker per sidecar": {workers: 10, sidecars: 10, work: 400 * ms, jitter: 0.5},
		"a short timeout":        {workers: 10, sidecars: 1, work: 110 * ms, jitter: 0.8, timeout: 500 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			s := benchmarkSite(c.sidecars, authenticateOnly)
			s.workers, s.jitter, s.settings = c.workers, c.jitter, exhook.Hooks{Timeout: c.timeout}
			s.setWork(c.work)
			s.storm(t, 0.7)
		})
	}
}

func TestLongAuthenticationsGoBeforeTheOnlyOtherHookOfALogin(t *testing.T) {
	for _, login := range [][]hook.Hook{{hook.ClientConnect, hook.ClientAuthenticate}, {hook.ClientAuthenticate, hook.ClientConnected}} {
		benchmarkSite(1, login).storm(t, 1.5)
	}
}

func TestSimulatedLoginsPassTooManyMessages(t *testing.T) {
	for _, sidecars := range sidecarCounts() {
		s := benchmarkSite(sidecars, wholeLogin)
		s.rate, s.messages = 555, 0.98
		if got := s.run(t, newSidecar); got.served < got.logins*99/100 || got.filtered < got.messages/3 {
			t.Errorf("%d sidecars: %+v", sidecars, got)
		}
	}
}

func TestSimulatedHedgesDoNotOverloadBusyServers(t *testing.T) {
	for name, c := range map[string]struct{ work, pause time.Duration }{
		"a pause of 2 s":          {110 * ms, 2000 * ms},
		"a pause of 3.5 s":        {110 * ms, 3500 * ms},
		"slower than hedge_after": {400 * ms, 0},
	} {
		for _, sidecars := range sidecarCounts() {
			s := benchmarkSite(sidecars, authenticateOnly)
			s.setWork(c.work)
			s.rate, s.warmUp, s.change = 0.85*s.loginCapacity(), 0, change{kind: "pause", lasts: c.pause}
			if got := s.run(t, newSidecar); !got.flawless() {
				t.Errorf("%s, %d sidecars: %+v", name, sidecars, got)
			}
		}
	}
}
