package logins

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

const fleetSize = 20

// site is a listener with one endpoint, and a fleet that it has served.
type site struct {
	log       Log
	judge     Judge
	now       time.Time
	connected int
}

func newSite() *site {
	s := &site{now: noon}
	s.serveFleet()
	return s
}

func (s *site) serveFleet() []History {
	for i := range fleetSize {
		s.log.Begin(uint64(i), Attempt{Client: device(1 + i), Place: atBroker}, s.now)
	}
	s.connected = fleetSize
	return s.update(5 * time.Second)
}

// refuse lets the devices with the numbers from first to last try once.
func (s *site) refuse(first, last int) []History {
	s.now = s.now.Add(time.Second)
	for number := first; number <= last; number++ {
		s.log.Fail(Attempt{device(number), atBroker, refusal}, s.now)
	}
	return s.update(5 * time.Second)
}

func (s *site) update(after time.Duration) []History {
	s.now = s.now.Add(after)
	connected := make(map[Subject]int)
	for _, subject := range subjectsOf("mqtt", atBroker) {
		connected[subject] = s.connected
	}
	return s.judge.Update(map[string]Report{"mqtt": s.log.Report(s.now)}, connected, s.now)
}

func wantLockout(t *testing.T, troubled []History) {
	t.Helper()
	if len(troubled) != 1 {
		t.Fatalf("these are in trouble: %+v; want only the listener", troubled)
	}
	if h := troubled[0]; h.Listener != "mqtt" || h.Level != LockedOut || h.Clients != fleetSize || h.Cause != *refusal {
		t.Errorf("got %+v, want a lockout of the fleet at the listener", h)
	}
}

func wantFine(t *testing.T, troubled []History) {
	t.Helper()
	if len(troubled) > 0 {
		t.Errorf("these are in trouble: %+v", troubled)
	}
}

func TestALockoutLastsUntilTheFleetIsServedAgain(t *testing.T) {
	s := newSite()
	s.connected = 0
	wantLockout(t, s.refuse(1, fleetSize))
	wantLockout(t, s.update(2*failureRetention))
	wantFine(t, s.serveFleet())
}

func TestALockoutSurvivesAnUpgrade(t *testing.T) {
	s := newSite()
	s.connected = 0
	s.refuse(1, fleetSize)
	var saved []History
	must.Succeed(t, json.Unmarshal(must.Value(json.Marshal(s.judge.Save()))(t), &saved))
	next := &site{now: s.now}
	next.judge.Restore(saved)
	wantLockout(t, next.update(5*time.Second))
}

func TestAFleetThatLeavesWithoutFailuresIsFine(t *testing.T) {
	s := newSite()
	s.connected = 0
	wantFine(t, s.update(time.Minute))
}

func TestAFewRetiredDevicesBesideTheFleetAreFine(t *testing.T) {
	s := newSite()
	for range 20 {
		wantFine(t, s.refuse(101, 105))
	}
}

func TestScannersThatGaveUpDoNotAddUpToALockout(t *testing.T) {
	s := newSite()
	s.connected = 0 // The fleet sleeps.
	for scanner := 101; scanner <= 100+maxLockedOut; scanner++ {
		for range persistentAttempts {
			s.refuse(scanner, scanner)
			s.update(persistentFor)
		}
		for _, h := range s.update(persistentWithin) {
			if h.Level == LockedOut {
				t.Fatalf("scanner %d has caused %+v", scanner, h)
			}
		}
	}
}
