package balancer_test

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestAnEndpointWithoutARouteDoesNotUseUpATry(t *testing.T) {
	p := newPool(balancer.Options{Policy: balancer.First}, endpoints(1, 1, 1, 1))
	search := balancer.Search{Tries: 1}
	failures := map[string]error{"A": balancer.ErrNoRoute, "B": balancer.ErrNoRoute, "C": errors.New("refused")}
	var order string
	for l, err := search.Next(p); err == nil; l, err = search.Next(p) {
		order += l.Addr()
		search.Failed(&l, failures[l.Addr()])
		l.Done(balancer.ConnectFailed)
	}
	if order != "ABC" {
		t.Errorf("it tried %s, want ABC", order)
	}
}

func TestAClosedPortDoesNotUseUpATry(t *testing.T) {
	for situation, c := range map[string]struct {
		tries   int
		err     error
		ejected bool
		want    int
	}{
		"closed ports":          {tries: 3, err: syscall.ECONNREFUSED, want: 6},
		"a single try":          {tries: 1, err: syscall.ECONNREFUSED, want: 1},
		"resets after CONNECT":  {tries: 3, err: syscall.ECONNRESET, want: 3},
		"all are known as down": {tries: 3, err: syscall.ECONNREFUSED, ejected: true, want: 3},
	} {
		all := numbered(6)
		p := newPool(balancer.Options{MaxFails: 3, FailTimeout: time.Hour}, all)
		if c.ejected {
			var states []balancer.HealthState
			for _, e := range all {
				states = append(states, balancer.HealthState{Addr: e.Addr, Ejected: true, Unreachable: true, RetryIn: time.Hour})
			}
			p.Adopt(states, false)
		}
		search := balancer.Search{Tries: c.tries}
		dialled := make(map[string]bool)
		for l, err := search.Next(p); err == nil; l, err = search.Next(p) {
			if dialled[l.Addr()] {
				t.Fatalf("%s: %s is dialled twice", situation, l.Addr())
			}
			dialled[l.Addr()] = true
			search.Failed(&l, c.err)
			l.Done(balancer.ConnectFailed)
		}
		if len(dialled) != c.want {
			t.Errorf("%s: %d endpoints were dialled, want %d", situation, len(dialled), c.want)
		}
	}
}
