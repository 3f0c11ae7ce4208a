package exhook_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestAFullUpstreamIsStalledOnlyWhileCallsWaitAndNoneMoves(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		work, patience time.Duration
		callers        int // One arrives every 5 s, after the first call has filled the server.
		want           bool
	}{
		"one caller keeps waiting":       {time.Hour, time.Hour, 1, true},
		"callers give up and try again":  {time.Hour, s, 20, true},
		"the callers have stopped":       {time.Hour, s, 10, false},
		"nobody waits":                   {time.Hour, s, 0, false},
		"the server works at its limit":  {20 * s, time.Hour, 20, false},
		"the stream has ended meanwhile": {90 * s, time.Hour, 20, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, setup{general: true}, func(t *testing.T, r *rig, p *provider) {
				r.pool.Update([]balancer.Endpoint{{Addr: p.addr, MaxConnections: 1}})
				p.answers(func(ctx context.Context, _ received, _ []byte) ([]byte, error) {
					select {
					case <-time.After(c.work):
					case <-ctx.Done():
					}
					return nil, nil
				})
				var calls sync.WaitGroup
				defer calls.Wait()
				defer r.conn.Close()
				calls.Go(func() { r.invokeIn(time.Hour, "/a.Service/Watch", nil) })
				for i := range 20 {
					time.Sleep(5 * s)
					if i < 6 && r.u.Status().Stalled {
						t.Errorf("the upstream is stalled after only %d s of waiting", 5*i)
					}
					if i < c.callers {
						calls.Go(func() { r.invokeIn(c.patience, "/a.Service/Get", nil) })
					}
				}
				if got := r.u.Status().Stalled; got != c.want {
					t.Errorf("stalled = %v, want %v", got, c.want)
				}
			})
		})
	}
}
