package proxy

import (
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestALiveMoveLeavesASilentEndpoint(t *testing.T) {
	t.Parallel()
	l := newLiveRig(t, liveTransport{})
	l.connect(connects("device")["5"])
	silent := balancer.Endpoint{Addr: testport.Silent(t, "127.0.0.1:0"), Weight: 100}
	l.pool.Configure(balancer.Options{Policy: balancer.LeastConn})
	l.pool.Update([]balancer.Endpoint{silent, {Addr: l.addrs[0]}, {Addr: l.addrs[1]}})
	l.completeMove(l.beginMove())
	if e := l.pool.Status().Endpoints[0]; e.ConnectsTotal != 1 || e.FailuresTotal != 0 {
		t.Errorf("the silent endpoint: %+v", e)
	}
}
