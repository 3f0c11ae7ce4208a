package balancer_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestReachFindsAnEndpointThatWorksAndBlamesNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(balancer.Options{MaxFails: 1}, endpoints(1, 1))
		var refusals atomic.Int32
		ended := make(chan time.Time)
		go func() {
			p.Reach(t.Context(), probeFunc(func(ctx context.Context, addr string) error {
				switch addr {
				case "A":
					<-ctx.Done()
				case "B":
					return errors.New("refused")
				}
				return ctx.Err()
			}), time.Hour, func(string, error) { refusals.Add(1) })
			ended <- time.Now()
		}()
		<-time.After(10 * time.Second)
		if b, n := status(t, p, "B"), refusals.Load(); p.HasWorked() || !b.Up || n < 9 || n > 10 {
			t.Errorf("worked: %v, after %d refusals in 10 s of %+v", p.HasWorked(), n, b)
		}
		added := time.Now()
		p.Update(endpoints(1, 1, 1))
		if took := (<-ended).Sub(added); took > 200*time.Millisecond {
			t.Errorf("it took %v to find the new endpoint", took)
		}
		if p.Update(nil); !p.HasWorked() {
			t.Error("the pool forgets that an endpoint has worked")
		}
	})
}
