package logins

import (
	"testing"
	"time"
)

var (
	noon     = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	atBroker = Place{Upstream: "emqx", Endpoint: "192.0.2.1:1883"}
	refusal  = &Failure{Reason: "refused"}
)

// device returns a client with a name and an address of its own.
func device(number int) Client { return Client{Name: uint64(number), Address: uint64(1e6 + number)} }

func TestAConnectionCountsAsServedOnceItHasLasted(t *testing.T) {
	var l Log
	l.Begin(1, Attempt{Client: device(1), Place: atBroker}, noon)
	if got, want := l.Report(noon.Add(time.Second)).Tallies[atBroker], (Tally{Unsettled: 1}); got != want {
		t.Errorf("at first %+v, want %+v", got, want)
	}
	if got, want := l.Report(noon.Add(settleTime)).Tallies[atBroker], (Tally{Served: 1, ServedAt: noon}); got != want {
		t.Errorf("later %+v, want %+v", got, want)
	}
	if got := l.Report(noon.Add(time.Minute)).Tallies; len(got) > 0 {
		t.Errorf("the login is counted again: %+v", got)
	}
}

func TestTheEndOfAConnectionIsAFailureOnlyIfItIsEarly(t *testing.T) {
	for lasted, want := range map[time.Duration]Tally{time.Second: {Failed: 1}, settleTime: {Served: 1, ServedAt: noon}} {
		var l Log
		l.Begin(1, Attempt{Client: device(1), Place: atBroker}, noon)
		l.End(1, device(1), refusal, noon.Add(lasted))
		if got := l.Report(noon.Add(lasted)).Tallies[atBroker]; got != want {
			t.Errorf("after %v: %+v, want %+v", lasted, got, want)
		}
	}
}

func TestAClientFailsUntilItIsServedBlockedOrSilent(t *testing.T) {
	for name, test := range map[string]struct {
		then    func(*Log)
		after   time.Duration
		failing int
	}{
		"pauses":     {func(*Log) {}, failureRetention - time.Second, 1},
		"is silent":  {func(*Log) {}, failureRetention, 0},
		"is blocked": {func(l *Log) { l.Block(device(1)) }, time.Minute, 0},
		"is served":  {func(l *Log) { l.Begin(1, Attempt{Client: device(1), Place: atBroker}, noon) }, time.Minute, 0},
	} {
		var l Log
		l.Fail(Attempt{device(1), atBroker, refusal}, noon)
		test.then(&l)
		if got := l.Report(noon.Add(test.after)).Failing; len(got) != test.failing {
			t.Errorf("the client %s, and these fail: %+v", name, got)
		}
	}
}

func TestAClientThatIsServedElsewhereCountsOnlyAgainstTheEndpointThatRefusedIt(t *testing.T) {
	var l Log
	l.Fail(Attempt{device(1), atBroker, refusal}, noon)
	l.Begin(1, Attempt{Client: device(1), Place: Place{Upstream: "emqx", Endpoint: "192.0.2.2:1883"}}, noon)
	failing := failingClientsOf(map[string]Report{"mqtt": l.Report(noon.Add(time.Minute))})
	if endpoint := (Subject{Upstream: atBroker.Upstream, Endpoint: atBroker.Endpoint}); len(failing) != 1 || len(failing[endpoint]) != 1 {
		t.Errorf("the failing clients are %v, want one at %v", failing, endpoint)
	}
}

func TestAFloodOfClientsDoesNotGrowTheLog(t *testing.T) {
	var l Log
	for i := range 2 * maxEntries {
		l.Fail(Attempt{device(1 + i), atBroker, refusal}, noon)
	}
	if r := l.Report(noon); len(r.Failing) != maxEntries || r.Tallies[atBroker].Failed != 2*maxEntries {
		t.Errorf("%d clients are remembered, and %d attempts counted", len(r.Failing), r.Tallies[atBroker].Failed)
	}
}
