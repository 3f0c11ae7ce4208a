package dial

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestAWatchedAttemptEndsEarlyOnlyIfThereIsAnotherEndpoint(t *testing.T) {
	eachWay(t, func(t *testing.T, reach reachFunc) {
		silent := testport.Silent(t, "127.0.0.1:0")
		attempt := func(timeout time.Duration, endpoints ...balancer.Endpoint) error {
			pool, search := balancer.New("emqx", balancer.Options{}), new(balancer.Search)
			pool.Update(endpoints)
			lease, err := search.Next(pool)
			must.Succeed(t, err)
			watched := (&Dialer{Timeout: timeout}).Watched(new(search.Watch(&lease)))
			_, _, err = reach(&watched, lease.Addr())
			return err
		}
		first := balancer.Endpoint{Addr: silent, Weight: 100}
		if err := attempt(patience, first, balancer.Endpoint{Addr: "other"}); Outcome(err) != balancer.Silent {
			t.Errorf("with another endpoint: %v", err)
		}
		if err := attempt(maxUnwatchedTimeout, first, balancer.Endpoint{Addr: "other"}); Outcome(err) != balancer.ConnectFailed {
			t.Errorf("with a short timeout: %v", err)
		}
		if err := attempt(maxUnwatchedTimeout+time.Millisecond, first); Outcome(err) != balancer.ConnectFailed {
			t.Errorf("as the only endpoint: %v", err)
		}
	})
}
