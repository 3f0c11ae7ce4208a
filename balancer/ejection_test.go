package balancer_test

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// refuse has the endpoint refuse a client that another endpoint then accepts.
func refuse(t *testing.T, p *balancer.Pool, addr, client string) {
	t.Helper()
	l := takeAt(t, p, addr)
	l.Established(time.Millisecond)
	l.RefusedTo(balancer.KeyOf(client), nil)
}

func TestRefusalsEjectOnlyWhenSeveralClientsGetThem(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		for range 100 {
			refuse(t, p, "B", "reconnects too fast")
		}
		refuse(t, p, "B", "another")
		for range 100 {
			refuse(t, p, "B", "reconnects too fast")
		}
		mustBeEjected(t, p, "B", false)
		refuse(t, p, "B", "a third")
		mustBeEjected(t, p, "B", true)
	})
}

func TestAnEndpointThatServesOthersIsNotEjectedForWhomItRefuses(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		for i := range 100 { // who all reconnect too fast, as after the restart of an edge
			refuse(t, p, "B", fmt.Sprint(i))
			l := takeAt(t, p, "B")
			l.Answered(time.Millisecond)
			l.Done(balancer.Served)
			mustBeEjected(t, p, "B", false)
		}
	})
}

func TestOneClientNeverEjectsEvenIfOneFailureIsEnough(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1, 1))
	refuse(t, p, "B", "one")
	refuse(t, p, "B", "one")
	mustBeEjected(t, p, "B", false)
	if got, want := status(t, p, "B").Reason, "refused (1 of 2 within 10s)"; got != want {
		t.Errorf("reason %q, want %q", got, want)
	}
	refuse(t, p, "B", "two")
	mustBeEjected(t, p, "B", true)
	failAt(t, p, "C", 1, nil)
	mustBeEjected(t, p, "C", true)
}

func TestManyConnectionsThatFailTogetherEjectOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		_, leases := fill(t, p, 300)
		for i := range leases {
			if leases[i].Addr() == "B" {
				leases[i].Done(balancer.ConnectFailed)
			}
		}
		if got, want := status(t, p, "B").Reason, "connect failed (3 of 3 within 10s), next try in 10s"; got != want {
			t.Errorf("reason %q, want %q", got, want)
		}
	})
}

// refuseAll has every endpoint refuse n connections.
func refuseAll(t *testing.T, p *balancer.Pool, n int) {
	t.Helper()
	for _, e := range p.Status().Endpoints {
		for range n {
			l := takeAt(t, p, e.Address)
			l.Done(balancer.Refused)
		}
	}
}

func ejected(p *balancer.Pool) (n int) {
	for _, e := range p.Status().Endpoints {
		if e.Ejected {
			n++
		}
	}
	return n
}

func TestRefusalsEjectNoMoreThanTheShareAllowed(t *testing.T) {
	for _, tc := range []struct{ endpoints, percent, want int }{
		{4, 0, 2}, {4, 50, 2}, {5, 50, 2}, {2, 50, 1}, {3, 50, 1}, {4, 25, 1}, {4, 10, 0}, {4, 75, 3}, {4, 100, 4},
	} {
		p := newPool(balancer.Options{MaxFails: 2, FailTimeout: time.Hour, MaxEjected: tc.percent}, numbered(tc.endpoints))
		refuseAll(t, p, 2)
		if got := ejected(p); got != tc.want {
			t.Errorf("%d of %d endpoints are ejected at %d %%, want %d", got, tc.endpoints, tc.percent, tc.want)
		}
	}
}

func TestAnEndpointThatOnlyTheShareKeepsInUseIsEjectedOnceThereIsRoom(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		refuseAll(t, p, 3)
		mustBeEjected(t, p, "A", true)
		mustBeEjected(t, p, "B", false)
		const want = "refused (3 of 3 within 10s), in use because too many others are out"
		if got := status(t, p, "B").Reason; got != want {
			t.Errorf("reason %q, want %q", got, want)
		}
		p.Update(endpoints(1, 1, 1, 1))
		l := takeAt(t, p, "B")
		l.Done(balancer.Refused)
		mustBeEjected(t, p, "B", true)
	})
}

func TestWhatCannotBeReachedIsEjectedWhateverTheShare(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		failAt(t, p, "A", 3, nil)
		failAt(t, p, "B", 3, nil)
		mustBeEjected(t, p, "A", true)
		mustBeEjected(t, p, "B", true)
	})
}

func TestTheShareHoldsForEndpointsThatFailAtTheSameTime(t *testing.T) {
	for range 2000 {
		p := newPool(balancer.Options{Policy: balancer.RoundRobin, MaxFails: 1, FailTimeout: time.Hour}, numbered(8))
		leases := pickAtOnce(p, 8)
		var ready atomic.Int32
		var refused sync.WaitGroup
		for i := range leases {
			refused.Go(func() {
				for ready.Add(1); ready.Load() < 8; {
					runtime.Gosched()
				}
				leases[i].Done(balancer.Refused)
			})
		}
		refused.Wait()
		if got := ejected(p); got != 4 {
			t.Fatalf("%d of 8 endpoints are ejected, want 4", got)
		}
	}
}

func TestAnEndpointThatRefusesComesBackByServingNotByTakingConnections(t *testing.T) {
	for name, serves := range map[string]func(*balancer.Lease){
		"answered": func(l *balancer.Lease) { l.Answered(time.Millisecond) },
		"served":   func(l *balancer.Lease) { l.Done(balancer.Served) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p *balancer.Pool) {
				for range 3 {
					l := takeAt(t, p, "B")
					l.Established(time.Millisecond)
					l.Done(balancer.Refused)
				}
				l := takeAt(t, p, "B")
				l.Established(time.Millisecond)
				mustBeEjected(t, p, "B", true)
				serves(&l)
				mustBeEjected(t, p, "B", false)
			})
		})
	}
}

// An endpoint is as slow as a hook server that EMQX asks, as a node that holds up the whole cluster, or as this process.
func TestSlowAnswersEjectNobody(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		for addr, took := range map[string]time.Duration{"A": time.Millisecond, "B": time.Minute, "C": time.Millisecond} {
			for range 50 {
				l := takeAt(t, p, addr)
				l.Established(time.Millisecond)
				l.Answered(took)
				l.Done(balancer.Served)
			}
		}
		if b := status(t, p, "B"); b.Ejected || b.Reason != "" || b.AnswerSeconds != 60 {
			t.Errorf("B is %+v, want it in use, and its answers after a minute shown", b)
		}
	})
}

func TestTheAnswerTimeShownIsTheMedianOfEleven(t *testing.T) {
	p := newPool(balancer.Options{}, endpoints(1, 1))
	for i := range 11 {
		if got := status(t, p, "A").AnswerSeconds; (got != 0) != (i >= 3) {
			t.Errorf("%v after %d answers", got, i)
		}
		l := takeAt(t, p, "A")
		l.Answered(time.Duration(i+1) * time.Second)
		l.Done(balancer.Served)
	}
	if got := status(t, p, "A").AnswerSeconds; got != 6 {
		t.Errorf("%v, want 6", got)
	}
}

func TestAnOutcomeHasAName(t *testing.T) {
	var names []string
	for o := range balancer.Outcome(7) {
		names = append(names, fmt.Sprint(o))
	}
	const want = "served, connect failed, refused, broken, unserved, silent, unknown outcome"
	if got := strings.Join(names, ", "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnEndpointThatOnlyRefusesNewClientsIsToldFromADeadOne(t *testing.T) {
	p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1, 1, 1))
	refuse(t, p, "A", "first")
	refuse(t, p, "A", "second")
	failAt(t, p, "B", 1, nil)
	if a, b := status(t, p, "A"), status(t, p, "B"); !a.Ejected || !a.Refusing || !b.Ejected || b.Refusing {
		t.Errorf("%+v\n%+v", a, b)
	}
}
