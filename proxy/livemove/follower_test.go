package livemove

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/proxy/ws"
)

func TestFollowerKnowsTheTimeOfTheLatestSubscribe(t *testing.T) {
	const (
		subscribe = "\x82\x07\x00\x01\x00\x00\x01t\x01"
		publish   = "\x30\x06\x00\x01t\x00\x82\x82" // Its payload looks like the first byte of a SUBSCRIBE.
	)
	for _, webSocket := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newMovableClient(t, webSocket)
			_, follower := Unwrap(c.packets)
			sendAndWant := func(packet string, want time.Time) {
				t.Helper()
				sent := []byte(packet)
				if webSocket {
					sent = ws.AppendClientFrame(nil, sent)
				}
				c.relay(sent, nil)
				_, restored := Unwrap(follower.Save().Restore(follower.packets))
				if got, next := follower.Subscribed(), restored.Subscribed(); !got.Equal(want) || !next.Equal(want) {
					t.Errorf("WebSocket %t: subscribed at %v, and after an upgrade at %v; want %v", webSocket, got, next, want)
				}
				synctest.Sleep(time.Second)
			}
			sendAndWant(publish, time.Time{})
			first := time.Now()
			sendAndWant(subscribe, first)
			sendAndWant(publish, first)
			sendAndWant(publish+subscribe+publish, time.Now())
		})
	}
}
