package dns

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestFailuresHastenQueriesOnlyWhileNoEndpointWorksAndNotBelowThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := balancer.New("emqx", balancer.Options{})
		pool.Update([]balancer.Endpoint{{Addr: "a:1"}, {Addr: "b:1"}})
		fail := func(member int) {
			lease, _ := pool.Take(pool.Members()[member].ID)
			lease.Done(balancer.ConnectFailed)
		}
		s := Source{o: Options{Pool: pool}}
		waited := func() time.Duration {
			began := time.Now()
			s.awaitNextQuery(t.Context(), minPause, time.Hour)
			return time.Since(began)
		}
		fail(0)
		if got := waited(); got < 50*time.Minute {
			t.Errorf("with an endpoint that works, the next query came after %v", got)
		}
		time.AfterFunc(time.Minute, func() { fail(1) })
		if got := waited(); got != time.Minute {
			t.Errorf("the last endpoint failed after a minute, and the next query came after %v", got)
		}
		fail(1)
		if got := waited(); got != minPause {
			t.Errorf("while all endpoints fail, the next query came after %v", got)
		}
	})
}
