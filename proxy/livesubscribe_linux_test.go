package proxy

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/served"
)

func subscription() []byte {
	return testmqtt.Packet(0x82, []byte{0, 1, 0}, testmqtt.String("t"), []byte{1})
}

func TestASubscribeIsNoticedOverEveryTransport(t *testing.T) {
	t.Parallel()
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		l.exchange(l.old)
		if at := l.conn().Prospect().Subscribed; !at.IsZero() {
			t.Errorf("a client that has only published has subscribed at %v", at)
		}
		send(t, l.client, subscription())
		l.expect(l.old, subscription())
		if l.conn().Prospect().Subscribed.IsZero() {
			t.Error("the SUBSCRIBE was not noticed")
		}
	})
}

func TestASubscribeThatALiveMoveHasHeldBackIsNoticed(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	next := l.beginMove()
	send(t, l.client, subscription())
	l.completeMove(next)
	l.expect(next, subscription())
	if l.conn().Prospect().Subscribed.IsZero() {
		t.Error("the SUBSCRIBE was not noticed")
	}
}

func TestALiveMoveStopsIfItsClientSubscribesBeforeTheLogin(t *testing.T) {
	t.Parallel()
	l := newLiveRig(t, liveTransport{webSocket: true})
	l.connect(connects("device")["5"])
	l.startMove() // It waits for the new node's WebSocket handshake.
	send(t, l.client, subscription())
	l.expect(l.old, subscription())
	l.accept()
	if got := <-l.results; got.Outcome != served.Stayed || got.Reason != served.JustSubscribed {
		t.Errorf("result = %+v, want the client to stay with the reason %s", got, served.JustSubscribed)
	}
	l.exchange(l.old)
}
