package proxy

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

func TestEarlyMessagesMayExceedTheMemoryBudget(t *testing.T) {
	t.Parallel()
	const memory = 8 << 20
	small := runRelay(t, relay.RelayOptions{Loops: 1})
	all := budget.Amount{Memory: memory, Files: 1000}
	small.Budget().Update(func() budget.Measurement { return budget.Measurement{Limit: all, Free: all} })
	e := newEndpoint(t, nil)
	r := prepareRigOn(t, small, "127.0.0.1:0", settings(MQTT), e.addr)
	r.serve()
	device, hello, early := r.dial(t), testmqtt.Connect("device", 60), publication(memory)
	send(t, device, slices.Concat(hello, early[:100]))
	server := e.next(t)
	receive(t, server, len(hello))
	send(t, server, connack)
	go func() {
		device.Write(early[100:])
		device.CloseWrite()
	}()
	if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, early) {
		t.Errorf("the endpoint got %d bytes, %v; want the %d that were sent", len(got), err, len(early))
	}
}

func TestAnEarlyPacketThatCannotBeTranslatedEndsTheConnection(t *testing.T) {
	t.Parallel()
	l := prepareLiveRig(t, liveTransport{})
	l.settings.Route.LiveMove = translate.Settings{Grace: 1, Translate: true}
	l.use(newRig(t, l.settings, l.addrs...))
	l.dialClient()
	valid, topicExceedsPacket := testmqtt.Packet(0x30, testmqtt.String("t"), []byte("valid")), []byte{0x30, 3, 0, 9, 't'}
	send(t, l.client, slices.Concat(testmqtt.Connect("device", 60), valid, topicExceedsPacket, valid))
	n := l.accept()
	n.readConnect(t)
	send(t, n, newSession)
	if got := receiveEnd(t, n); !bytes.Equal(got, message("valid")) {
		t.Errorf("the node got %q, want only the first message", got)
	}
}

func TestAWebSocketDeviceThatHasHalfClosedGetsAllThatFollowsItsConnack(t *testing.T) {
	t.Parallel()
	l := newLiveRig(t, liveTransport{webSocket: true})
	l.dialClient()
	tcp := l.client.(*messageConn).Conn.(*net.TCPConn)
	send(t, l.client, connects("device")["5"])
	send(t, l.client, message("early"))
	must.Succeed(t, tcp.CloseWrite())
	n := l.accept()
	n.readConnect(t)
	send(t, n, newSession)
	l.expect(n, message("early"))
	send(t, n, message("response")) // mqedge now waits for the node to close.
	n.Close()
	want := ws.AppendFrame(ws.AppendFrame(nil, newSession), message("response"))
	if got := receiveEnd(t, tcp); !bytes.Equal(got, want) {
		t.Errorf("the device got %q, want %q", got, want)
	}
}
