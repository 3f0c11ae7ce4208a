package balancer_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestFailuresAtAnotherPortDoNotCount(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1, FailTimeout: time.Hour}, endpoints(1, 1, 1))
	for _, o := range []balancer.Outcome{balancer.ConnectFailed, balancer.Refused, balancer.Unserved} {
		l := takeAt(t, p, "A")
		l.UseOtherPort()
		l.DoneError(o, errRefused)
		if s := status(t, p, "A"); !s.Up || s.FailuresTotal != 0 || s.Connections != 0 {
			t.Errorf("%v: %+v", o, s)
		}
	}
}

func TestASuccessAtAnotherPortDoesNotRestoreAnEndpoint(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1, FailTimeout: time.Hour}, endpoints(1, 1))
	failAt(t, p, "A", 1, errRefused)
	failAt(t, p, "B", 1, errRefused)
	l := pick(t, p) // if all are ejected, one is tried all the same
	l.UseOtherPort()
	l.Established(time.Millisecond)
	l.Answered(time.Millisecond)
	l.Done(balancer.Served)
	mustBeEjected(t, p, l.Addr(), true)
	if !p.Failing() {
		t.Error("the endpoint counts as one that works")
	}
}
