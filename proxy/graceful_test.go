package proxy

import (
	"bytes"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
)

// A packet of the server's in two halves.
var firstHalf, secondHalf = []byte{0x30, 9, 0, 1, 't', 'h'}, []byte("alves")

// attend opens a connection of a client with that version to an endpoint that
// the test plays.
func attend(t *testing.T, r *rig, e *endpoint, enter func(*net.TCPConn) stream, version string) (client stream, broker *net.TCPConn) {
	t.Helper()
	client = enter(r.dial(t))
	send(t, client, connects("device")[version])
	broker = e.next(t)
	receive(t, broker, len(connects("device")[version]))
	level := byte(mqtt.Level311)
	if version == "5" {
		level = mqtt.Level5
	}
	send(t, broker, connackOf(level, 0))
	receive(t, client, len(connackOf(level, 0)))
	return client, broker
}

func TestAClientIsClosedBetweenTwoPackets(t *testing.T) {
	t.Parallel()
	for version, words := range map[string][]byte{"5": {0xe0, 2, 0x8b, 0}, "3.1.1": nil} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
				e := newEndpoint(t, nil)
				s := settings(MQTT)
				secure(s)
				r := newRig(t, s, e.addr)
				client, broker := attend(t, r, e, enter, version)
				send(t, broker, firstHalf)
				receive(t, client, len(firstHalf))
				r.closeEach(reason.Shutdown, 0) // The client is in the middle of a packet.
				send(t, broker, secondHalf)
				if got, want := receiveEnd(t, client), slices.Concat(secondHalf, words); !bytes.Equal(got, want) {
					t.Errorf("the client got %x, want %x", got, want)
				}
				receiveEnd(t, broker)
				if l := r.wantClosed(t, reason.Shutdown); l.BytesSent != l.UpstreamReceived+len(words) {
					t.Errorf("access log: %+v", l)
				}
			})
		})
	}
}

func TestByDefaultOnlyAKickSendsADisconnect(t *testing.T) {
	t.Parallel()
	for why, final := range map[string][]byte{
		reason.Shutdown: nil, reason.EndpointDrained: nil, reason.EndpointDown: nil, reason.Rebalanced: nil, reason.Rerouted: nil,
		reason.Kicked: {0xe0, 2, 0x98, 0},
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
				e, s := newEndpoint(t, nil), settings(MQTT)
				s.SendDisconnect = false
				secure(s)
				r := newRig(t, s, e.addr)
				client, broker := attend(t, r, e, enter, "5")
				send(t, broker, firstHalf)
				receive(t, client, len(firstHalf))
				r.open(t, 1)[0].Close(why, 0)
				send(t, broker, secondHalf)
				if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, slices.Concat(secondHalf, final)) {
					t.Errorf("the client got %x and %v, want the rest of the packet and %x", got, err, final)
				}
				client.Close()
				broker.Close()
				r.wantClosed(t, why)
			})
		})
	}
}

func TestByDefaultAMovedWebSocketGetsOnlyACloseFrame(t *testing.T) {
	t.Parallel()
	s := settings(MQTTOverWebSocket)
	s.SendDisconnect = false
	r := newRig(t, s, webSocketEndpoint(t, connackOf(5, 0)))
	client := webSocketClient(t, r.dial(t))
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
	_, _, err := client.ReadMessage()
	must.Succeed(t, err)
	r.open(t, 1)[0].Close(reason.EndpointDrained, 0)
	if _, b, err := client.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseGoingAway) {
		t.Errorf("got %x, %v", b, err)
	}
}

func TestAnOpenExchangeIsWaitedFor(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client, broker := attend(t, r, e, func(c *net.TCPConn) stream { return c }, "5")
	publish := []byte{0x34, 6, 0, 1, 'q', 0, 7, 0} // QoS 2, identifier 7
	send(t, client, publish)
	receive(t, broker, len(publish))
	r.closeEach(reason.Shutdown, time.Hour)
	for _, step := range []struct {
		from, to net.Conn
		packet   []byte
	}{
		{broker, client, []byte{0x50, 2, 0, 7}}, // PUBREC
		{client, broker, []byte{0x62, 2, 0, 7}}, // PUBREL
		{broker, client, []byte{0x70, 2, 0, 7}}, // PUBCOMP
	} {
		send(t, step.from, step.packet)
		if got := receive(t, step.to, len(step.packet)); !bytes.Equal(got, step.packet) {
			t.Fatalf("got %x, want %x", got, step.packet)
		}
	}
	if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x8b, 0}; !bytes.Equal(got, want) {
		t.Errorf("behind the exchange the client got %x, want %x", got, want)
	}
}

func TestEachMoveHasItsReasonInTheAccessLog(t *testing.T) {
	t.Parallel()
	for _, why := range []string{reason.EndpointDrained, reason.EndpointDown, reason.Rebalanced, reason.Rerouted} {
		r := newRig(t, settings(MQTT), newEndpoint(t, answers(connackOf(5, 0))).addr)
		client := r.dial(t)
		send(t, client, connects("device")["5"])
		receive(t, client, len(connackOf(5, 0)))
		r.open(t, 1)[0].Close(why, 0)
		if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x9c, 0}; !bytes.Equal(got, want) {
			t.Errorf("%s: the client got %x, want %x", why, got, want)
		}
		client.Close()
		r.wantClosed(t, why)
	}
}

func TestAKickNamesItsReason(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client, _ := attend(t, r, e, func(c *net.TCPConn) stream { return c }, "5")
	if n := r.Kick("device"); n != 1 {
		t.Errorf("kicked %d", n)
	}
	if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x98, 0}; !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	r.wantClosed(t, "kicked")
}

func TestAKickDoesNotWaitForTheEndOfADrain(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client, broker := attend(t, r, e, func(c *net.TCPConn) stream { return c }, "5")
	publish := []byte{0x34, 6, 0, 1, 'q', 0, 7, 0} // QoS 2, identifier 7, never finished
	send(t, client, publish)
	receive(t, broker, len(publish))
	c := slices.Collect(r.conns.each)[0]
	testwait.Until(t, "the relay has the connection", func() bool { return c.isServed() })
	c.closeGracefully(reason.EndpointDrained, time.Hour)
	r.Kick("device")
	if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x9c, 0}; !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestOverWebSocketTheFinalPacketIsInFrames(t *testing.T) {
	t.Parallel()
	s := settings(MQTTOverWebSocket)
	r := newRig(t, s, webSocketEndpoint(t, connackOf(5, 0)))
	client := webSocketClient(t, r.dial(t))
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
	if _, b, err := client.ReadMessage(); err != nil || !bytes.Equal(b, connackOf(5, 0)) {
		t.Fatalf("%x %v", b, err)
	}
	FinishDrain([]*Listener{r.Listener})
	if _, b, err := client.ReadMessage(); err != nil || !bytes.Equal(b, []byte{0xe0, 2, 0x8b, 0}) {
		t.Errorf("got %x, %v", b, err)
	}
	if _, _, err := client.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseGoingAway) {
		t.Errorf("then %v", err)
	}
	r.wantClosed(t, reason.Shutdown)
}

func TestAClientThatIsNotServedYetIsRefusedDuringADrain(t *testing.T) {
	t.Parallel()
	for version, words := range map[string][]byte{"5": {0x20, 3, 0, 0x89, 0}, "3.1.1": {0x20, 2, 0, 3}} {
		e := newEndpoint(t, answers(connackOf(5, 0)))
		r := newRig(t, settings(MQTT), e.addr)
		client := r.dial(t)
		packet := connects("late")[version]
		send(t, client, packet[:5])
		testwait.Until(t, "the connection", func() bool { return r.Stats().Active == 1 })
		r.closeEach(reason.Shutdown, time.Hour)
		send(t, client, packet[5:])
		if got := receiveEnd(t, client); !bytes.Equal(got, words) {
			t.Errorf("%s: got %x, want %x", version, got, words)
		}
		e.wantNoDials(t)
		r.wantRefused(t, reason.Shutdown, 503)
	}
}

// Its value is what the race detector says. It does not run in parallel, because it keeps a core busy.
func TestConnectionsCanBeExaminedDuringTheirSetup(t *testing.T) {
	e := newEndpoint(t, answers(connackOf(5, 0)))
	r := newRig(t, settings(MQTT), e.addr)
	over := make(chan struct{})
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		for {
			select {
			case <-over:
				return
			default:
				for c := range r.Conns() {
					c.Info()
					c.Destination()
					c.Misplaced()
				}
			}
		}
	}()
	for range 50 {
		client := r.dial(t)
		send(t, client, connects("device")["5"])
		receive(t, client, len(connackOf(5, 0)))
	}
	close(over)
	<-looked
}
