package balancer_test

import (
	"errors"
	"testing"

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
