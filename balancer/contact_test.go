package balancer_test

import (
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
			if a := status(t, pool, "A"); !a.Up || a.Contact.ConnectError == "" || a.Contact.Outdated || !a.Contact.FailingSince.Equal(before.FailingSince) {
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

func TestOnlyRecentFailuresInARowShowThatAnEndpointHasStopped(t *testing.T) {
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
		if c := refuseOnce(t, p); c.ConnectError == "" || c.Outdated {
			t.Errorf("after three failures: %+v", c)
		}
		time.Sleep(2 * time.Minute)
		if c := status(t, p, "A").Contact; !c.Outdated {
			t.Errorf("two minutes later: %+v", c)
		}
	})
}
