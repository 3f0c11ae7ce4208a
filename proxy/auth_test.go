package proxy

import (
	"bytes"
	"net"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// authPacket is an AUTH that says "continue", with a method.
var authPacket = []byte{0xf0, 7, 0x18, 5, 0x15, 0, 2, 's', 'c'}

// connackWithKeepAlive has a Server Keep Alive of a second.
var connackWithKeepAlive = []byte{0x20, 6, 0, 0, 3, 0x13, 0, 1}

// challenging asks the client twice before it answers CONNECT.
func challenging(t *testing.T, answer []byte) func(*net.TCPConn) {
	return func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		for range 2 {
			c.Write(authPacket[:1])
			c.Write(authPacket[1:])
			if got := receive(t, c, len(authPacket)); !bytes.Equal(got, authPacket) {
				t.Errorf("the endpoint got %x", got)
			}
		}
		c.Write(answer)
		echo(c)
	}
}

func TestTheServersKeepAliveAppliesAfterAnAuthExchange(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, challenging(t, connackWithKeepAlive))
		s := settings(MQTT)
		s.KeepAliveMultiplier = 1.5
		secure(s)
		r := newRig(t, s, e.addr)
		client := enter(r.dial(t))
		send(t, client, connects("device")["5"])
		var start time.Time
		for range 2 {
			receiveText(t, client, string(authPacket))
			start = time.Now()
			sendEach(client, authPacket)
		}
		receiveText(t, client, string(connackWithKeepAlive))
		receiveEnd(t, client)
		wantNotBefore(t, start, 1500*time.Millisecond)
		client.Close()
		got := r.wantClosed(t, "keepalive_timeout")
		if got.Connack == nil || *got.Connack != 0 || got.BytesSent != 2*len(authPacket)+len(connackWithKeepAlive) {
			t.Errorf("access log: %+v", got)
		}
	})
}

func TestAnAuthResponseMayTakeLongerThanConnectingToTheEndpoint(t *testing.T) {
	t.Parallel()
	e, s := newEndpoint(t, challenging(t, connackOf(5, 0))), settings(MQTT)
	s.Route.Dialer.Timeout = brief
	r := prepareRigOn(t, runRelay(t, relay.RelayOptions{}), "127.0.0.1:0", s, e.addr) // An event loop ignores a deadline unless it has to wait.
	r.serve()
	client := r.dial(t)
	send(t, client, connects("device")["5"])
	receiveText(t, client, string(authPacket))
	<-time.After(brief)
	send(t, client, authPacket)
	receiveText(t, client, string(authPacket))
	send(t, client, authPacket)
	receiveText(t, client, string(connackOf(5, 0)))
}

func TestAfterAnAuthExchangeNoOtherEndpointIsTried(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, challenging(t, connackOf(5, mqtt.ServerUnavailable))), newEndpoint(t, answers(connackOf(5, 0)))
	r := newRig(t, inOrder(settings(MQTT), a.addr, b.addr))
	client := r.dial(t)
	send(t, client, connects("device")["5"])
	for range 2 {
		receiveText(t, client, string(authPacket))
		send(t, client, authPacket)
	}
	receiveText(t, client, string(connackOf(5, mqtt.ServerUnavailable)))
	b.wantNoDials(t)
}

func TestAClientThatLeavesAnAuthExchangeIsGone(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, answers(authPacket)), newEndpoint(t, answers(connackOf(5, 0)))
	r := newRig(t, inOrder(settings(MQTT), a.addr, b.addr))
	client := r.dial(t)
	send(t, client, connects("device")["5"])
	receiveText(t, client, string(authPacket))
	client.Close()
	r.wantRefused(t, "client_gone", 400)
	b.wantNoDials(t)
}

func TestAClientThatIsSilentInAnAuthExchangeIsRefused(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, answers(authPacket))
	s := settings(MQTT)
	s.Route.ConnackTimeout, s.ConnectTimeout = brief, 3*time.Second
	r := newRig(t, s, e.addr)
	client, began := r.dial(t), time.Now()
	send(t, client, connects("device")["5"])
	receiveText(t, client, string(authPacket))
	receiveEnd(t, client)
	if took := time.Since(began); took < s.ConnectTimeout {
		t.Errorf("refused after %v, sooner than a client that is silent before CONNECT", took)
	}
	r.wantRefused(t, "client_gone", 400)
}

func TestAnAuthExchangeWorksOverWebSocket(t *testing.T) {
	t.Parallel()
	upgraded := webSocketEndpoint(t, authPacket) // sends back what it gets from then on
	r := newRig(t, settings(MQTTOverWebSocket), upgraded)
	client := webSocketClient(t, r.dial(t))
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
	for _, answer := range [][]byte{authPacket, connackWithKeepAlive} {
		if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, authPacket) {
			t.Fatalf("got %x, %v", got, err)
		}
		must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, answer))
	}
	if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, connackWithKeepAlive) {
		t.Fatalf("got %x, %v", got, err)
	}
	if n := r.connacks[0].Load(); n != 1 {
		t.Errorf("%d CONNACKs were counted", n)
	}
}
