package exhook_test

import (
	"testing"
	"time"
)

func TestAnIdleUpstreamTicksRarelyButFollowsItsEndpointsAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		old, next := in.provider(t, "message.publish"), in.provider(t, "message.publish")
		r := aRig(t, setup{}, old)
		r.mustLoad(node1)
		time.Sleep(time.Minute)
		before := r.loop.done.Load()
		time.Sleep(20 * time.Second)
		if n := r.loop.done.Load() - before; n > 11 {
			t.Errorf("%d events in 20 s without a call", n)
		}
		time.Sleep(time.Until(time.Now().Truncate(2 * time.Second).Add(2100 * time.Millisecond))) // just after a tick
		began := time.Now()
		r.endpoints(next.addr)
		r.loaded(next)
		between(t, "the new provider was loaded", time.Since(began), 0, 500*time.Millisecond)
	})
}
