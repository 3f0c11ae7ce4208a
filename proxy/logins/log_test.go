package logins

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

var (
	wrongPassword = &Failure{Reason: "upstream_declined", What: "not authorized", Remedy: "check the password"}
	garbage       = &Failure{Reason: "not_mqtt", Doubtful: true}
)

// site is a log with a clock.
type site struct {
	Log
	now time.Time
}

// try lets the clients first to first+n-1 make an attempt each, spread over a time.
func (s *site) try(first, n int, over time.Duration, endpoint string, f *Failure) {
	for i := range n {
		s.now = s.now.Add(over / time.Duration(n))
		s.Add(Attempt{Client: rand.NewPCG(uint64(first+i), 1).Uint64(), Endpoint: endpoint, Failure: f}, s.now)
	}
}

func (s *site) trouble(connected int) (Trouble, bool) {
	if t, found := s.Recent(s.now).Trouble(connected); found {
		return t, true
	}
	return s.Recent(s.now).TroubleOfFew(connected)
}

func TestOnlyMostClientsFailingIsTrouble(t *testing.T) {
	const second = time.Second
	repeat := func(n int, f func(i int)) {
		for i := range n {
			f(i)
		}
	}
	for name, c := range map[string]struct {
		connected int
		play      func(s *site)
		want      bool
	}{
		"everybody is refused":          {0, func(s *site) { s.try(0, 50, second, "a", wrongPassword) }, true},
		"the only device":               {0, func(s *site) { repeat(5, func(int) { s.try(0, 1, second, "a", wrongPassword) }) }, true},
		"one mistyped password":         {0, func(s *site) { s.try(0, 1, second, "a", wrongPassword) }, false},
		"three devices retry often":     {20, func(s *site) { repeat(500, func(int) { s.try(0, 3, second/10, "a", wrongPassword) }) }, false},
		"fifty of a large fleet":        {100_000, func(s *site) { s.try(0, 50, second, "a", wrongPassword) }, false},
		"a scanner at an idle port":     {0, func(s *site) { repeat(500, func(int) { s.try(0, 1, second/10, "", garbage) }) }, false},
		"many scanners pass by":         {0, func(s *site) { s.try(0, 200, 30*second, "", garbage) }, false},
		"six devices at the wrong port": {0, func(s *site) { repeat(3, func(int) { s.try(0, 6, second, "", garbage) }) }, true},
		"a fleet at the wrong port":     {0, func(s *site) { repeat(3, func(int) { s.try(0, 20, second, "", garbage) }) }, true},
		"an outage after many logins": {800, func(s *site) {
			s.try(0, 800, 10*second, "a", nil)
			s.try(1000, 20, second, "a", wrongPassword)
		}, true},
		"old bad devices among new logins": {800, func(s *site) {
			repeat(30, func(i int) {
				s.try(100+5*i, 5, second/2, "a", nil)
				s.try(0, 20, second/2, "a", wrongPassword)
			})
		}, false},
		"the devices are back": {0, func(s *site) {
			s.try(0, 8, second, "a", wrongPassword)
			s.try(0, 8, second, "b", nil)
		}, false},
		"others log in again": {0, func(s *site) {
			s.try(0, 500, second, "a", wrongPassword)
			s.try(1000, recovered, second, "a", nil)
		}, false},
		"nobody has tried for a minute": {0, func(s *site) {
			s.try(0, 50, second, "a", wrongPassword)
			s.now = s.now.Add(memory)
		}, false},
	} {
		var s site
		c.play(&s)
		if got, found := s.trouble(c.connected); found != c.want {
			t.Errorf("%s: trouble is %t: %+v", name, found, got)
		}
	}
}

func TestTheCauseIsThatOfMostClients(t *testing.T) {
	var s site
	s.try(0, 30, time.Second, "a", wrongPassword)
	for range 100 {
		s.try(100, 2, time.Millisecond, "", &Failure{Reason: "no_route"})
	}
	if got, _ := s.trouble(0); got != (Trouble{32, 32, *wrongPassword}) {
		t.Errorf("%+v", got)
	}
}

func TestAnEndpointKeepsItsRefusalsWhenClientsGoElsewhere(t *testing.T) {
	var s site
	s.try(0, 20, time.Second, "a", wrongPassword)
	s.try(0, 20, time.Second, "b", nil)
	var got []string
	for _, endpoint := range []string{"a", "b"} {
		_, found := s.Recent(s.now).ByEndpoint()[endpoint].Trouble(0)
		got = append(got, fmt.Sprint(endpoint, " ", found))
	}
	if _, found := s.trouble(20); found || fmt.Sprint(got) != "[a true b false]" {
		t.Errorf("of all: %t; of each: %v", found, got)
	}
}

func TestAStormIsEstimatedInBoundedMemory(t *testing.T) {
	const clients = 1_000_000
	var s site
	s.try(0, clients, 30*time.Second, "a", wrongPassword)
	if got, _ := s.trouble(0); len(s.entries) > maxEntries || got.Failing < clients*8/10 || got.Failing > clients*12/10 {
		t.Errorf("%d entries, %+v", len(s.entries), got)
	}
	s.now = s.now.Add(memory)
	s.Recent(s.now)
	s.try(0, 20, time.Second, "a", wrongPassword)
	if got, _ := s.trouble(0); got.Failing != 20 {
		t.Errorf("after the storm: %+v", got)
	}
}

func BenchmarkAdd(b *testing.B) {
	var l Log
	now, random := time.Now(), rand.NewPCG(1, 1)
	b.ReportAllocs()
	for b.Loop() {
		l.Add(Attempt{Client: random.Uint64(), Endpoint: "10.0.0.1:1883"}, now)
	}
}

func TestALogHasFailuresUntilTheClientSucceedsOrIsForgotten(t *testing.T) {
	var s site
	for i, step := range []struct {
		after   time.Duration
		client  int
		failure *Failure
		want    bool
	}{{0, 1, nil, false}, {0, 2, wrongPassword, true}, {0, 2, nil, false}, {0, 3, garbage, true}, {memory, 1, nil, false}} {
		if s.try(step.client, 1, step.after, "a", step.failure); s.HasFailures(s.now) != step.want {
			t.Errorf("step %d: failures: %t", i, !step.want)
		}
	}
}
