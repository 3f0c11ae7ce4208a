package balancer_test

import (
	"testing"

	"github.com/mqedge/mqedge/balancer"
)

func TestATerminatingEndpointIsTheLastResort(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy balancer.Policy) {
		set := []balancer.Endpoint{{Addr: "A", Terminating: true}, {Addr: "B", Backup: true, MaxConnections: 3}}
		p := newPool(balancer.Options{Policy: policy}, set)
		if got, _ := fill(t, p, 3); got["B"] != 3 {
			t.Errorf("while the backup has capacity: %v", got)
		}
		if got := serve(t, p, 2); got["A"] != 2 {
			t.Errorf("when the backup is full: %v", got)
		}
		if p.Takes() {
			t.Error("clients would be moved to a terminating endpoint")
		}
		if _, waitsFor := p.Surplus(0, true); waitsFor != "endpoint A is drained" {
			t.Errorf("automatic rebalancing waits for %q", waitsFor)
		}
		drain(p, "A")
		mustFindNone(t, p)
	})
}
