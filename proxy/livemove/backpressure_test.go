package livemove

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// fullStream is that of a client which takes nothing.
type fullStream struct{ relay.Stream }

func (fullStream) Backlog() int { return maxLegBacklog + 1 }

func TestAClientThatTakesNothingGetsTimeUntilItsIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, client := backpressure{lastActive: time.Now()}, &leg{stream: fullStream{}}
		getsTimeAfter := func(d, idle time.Duration) bool {
			time.Sleep(d)
			p.observe(client)
			return p.grantExtension(idle)
		}
		if !getsTimeAfter(59*time.Second, time.Minute) {
			t.Error("it has timed out early")
		}
		if getsTimeAfter(time.Second, time.Minute) {
			t.Error("it has not timed out")
		}
		if !getsTimeAfter(time.Hour, 0) {
			t.Error("it has timed out without a timeout")
		}
		client.bytesRead++
		if !getsTimeAfter(0, time.Minute) {
			t.Error("it has timed out although it has sent something")
		}
	})
}
