package balancer_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func refuseOnce(t *testing.T, p *balancer.Pool) balancer.Contact {
	l := pick(t, p)
	l.DoneError(balancer.ConnectFailed, errRefused)
	return status(t, p, "A").Contact
}

func TestOneFailureShowsThatAnEndpointHasNeverWorked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{}, endpoints(1))
		if c := status(t, p, "A").Contact; !c.NeverReached || c.ConnectError != "" {
			t.Errorf("at first: %+v", c)
		}
		before := refuseOnce(t, p)
		time.Sleep(time.Hour)
		next := newPool(balancer.Options{}, endpoints(1))
		next.Adopt(p.HealthStates(), false)
		for _, pool := range []*balancer.Pool{p, next} {
			if a := status(t, pool, "A"); !a.Up || a.Contact.ConnectError == "" || !a.Contact.FailingSince.Equal(before.FailingSince) {
				t.Errorf("an hour later: %+v", a)
			}
		}
		l := pick(t, next)
		l.Established(time.Millisecond)
		if c := status(t, next, "A").Contact; c.NeverReached || c.ConnectError != "" {
			t.Errorf("after a connection: %+v", c)
		}
	})
}

func TestOnlyFailuresInARowShowThatAnEndpointHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{}, endpoints(1))
		for range 2 {
			time.Sleep(time.Second)
			l := pick(t, p)
			l.Established(time.Millisecond)
			refuseOnce(t, p)
			if c := refuseOnce(t, p); c.ConnectError != "" {
				t.Errorf("after two failures: %+v", c)
			}
		}
		if c := refuseOnce(t, p); c.ConnectError == "" {
			t.Errorf("after three failures: %+v", c)
		}
	})
}

// revisit runs Revisit until the test ends. Its probes of A fail with err.
func revisit(t *testing.T, p *balancer.Pool, err error) *prober {
	asked := &prober{answers: map[string]error{"A": err}, asked: make(map[string][]time.Time)}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go p.Revisit(ctx, asked)
	return asked
}

func TestAConnectErrorEndsWithoutClientsOnceTheEndpointListens(t *testing.T) {
	ejecting := balancer.Options{MaxFails: 3, FailTimeout: time.Hour}
	for name, c := range map[string]struct {
		options             balancer.Options
		endpoints, failures int
		upgraded            bool
	}{
		"too few failures to eject it": {ejecting, 2, 1, false},
		"the only endpoint":            {ejecting, 1, 3, false},
		"no passive health":            {balancer.Options{}, 2, 3, false},
		"after an upgrade":             {ejecting, 2, 1, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			set := endpoints(1, 1)[:c.endpoints]
			p := newPool(c.options, set)
			failAt(t, p, "A", c.failures, errRefused)
			if c.upgraded {
				states := p.HealthStates()
				p = newPool(c.options, set)
				p.Adopt(states, false)
			}
			asked := revisit(t, p, syscall.ECONNREFUSED)
			time.Sleep(5*time.Minute + time.Millisecond)
			if a := status(t, p, "A"); a.Contact.ConnectError == "" || !a.Up || a.FailuresTotal > uint64(c.failures) {
				t.Errorf("%s: while the port is closed: %+v", name, a)
			}
			asked.answer("A", nil)
			time.Sleep(time.Second)
			if a := status(t, p, "A"); a.Contact.ConnectError != "" || a.Contact.NeverReached {
				t.Errorf("%s: once it listens: %+v", name, a)
			}
			probes := len(asked.times("A"))
			time.Sleep(time.Minute)
			if more := len(asked.times("A")) - probes + len(asked.times("B")); more > 0 {
				t.Errorf("%s: %d probes of endpoints that work", name, more)
			}
		})
	}
}

func TestRevisitSparesEndpointsThatMayLogItsProbesOrAreEjected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{MaxFails: 3, FailTimeout: time.Hour}, endpoints(1, 1, 1))
		asked := revisit(t, p, errors.New("bad certificate"))
		failAt(t, p, "A", 1, errRefused)
		failAt(t, p, "B", 3, errRefused)
		time.Sleep(time.Minute)
		if a, b := len(asked.times("A")), len(asked.times("B")); a != 12 || b != 0 {
			t.Errorf("%d and %d probes in a minute, want 12 and 0", a, b)
		}
		if c := status(t, p, "A").Contact; c.ProbeError != "bad certificate" {
			t.Errorf("%+v", c)
		}
	})
}
