package e2e

import (
	"testing"
	"time"
)

// Each device subscribes once, right after its login.
func TestNoClientMovesLiveRightAfterItsSubscribe(t *testing.T) {
	t.Parallel()
	const postponement = 5 * time.Second
	for _, test := range []struct {
		transport string
		kind      clientKind
	}{{"tcp", plainKind}, {"wss", plainKind}, {"tls", cleanWillKind}} {
		t.Run(test.transport, func(t *testing.T) {
			t.Parallel()
			a, b := liveNodes(t)
			r := newLiveRig(t, a, b)
			r.configure(r.config(translating))
			r.start()
			beforeSubscribe := time.Now()
			d := r.device(test.transport, test.kind)
			r.drainTo(b, a)
			r.awaitOn(b, 1)
			if waited := time.Since(beforeSubscribe); waited < postponement {
				t.Errorf("the client has moved %v after its SUBSCRIBE, want at least %v", waited, postponement)
			}
			underTraffic([]*liveDevice{d}, func() {})
		})
	}
}
