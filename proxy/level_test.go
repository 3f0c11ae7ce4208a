package proxy

import (
	"bytes"
	"net"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func connectOfLevel(level byte) []byte {
	return testmqtt.Login{Level: level, KeepAlive: 60, ClientID: "device"}.Packet()
}

func TestAClientOfAnUnknownLevelGetsAConnack(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		for level, want := range map[byte]string{2: "\x20\x02\x00\x01", 6: "\x20\x03\x00\x84\x00"} {
			e := newEndpoint(t, nil)
			s := settings(MQTT)
			secure(s)
			r := newRig(t, s, e.addr)
			client := enter(r.dial(t))
			send(t, client, connectOfLevel(level))
			if got := receiveEnd(t, client); string(got) != want {
				t.Errorf("level %d: the client got %x, want %x", level, got, want)
			}
			client.Close()
			r.wantRefused(t, "malformed_connect", 400)
			e.wantNoDials(t)
			if l := r.lines(t, 1)[0]; l.Connack == nil || *l.Connack != int(want[3]) || l.BytesSent != len(want) {
				t.Errorf("access log: %+v", l)
			}
		}
	})
}

func TestAWebSocketClientOfAnUnknownLevelGetsAConnack(t *testing.T) {
	t.Parallel()
	r := newRig(t, settings(MQTTOverWebSocket), testport.Reserve(t))
	client := webSocketClient(t, r.dial(t))
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connectOfLevel(6)))
	if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, []byte{0x20, 3, 0, 0x84, 0}) {
		t.Errorf("got %x, %v", got, err)
	}
	if _, _, err := client.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseProtocolError) {
		t.Errorf("then %v", err)
	}
	r.wantRefused(t, "malformed_connect", 400)
}
