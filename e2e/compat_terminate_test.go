package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestCompatTerminatedWebSocketDevicesStayConnectedAndMoveLiveAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.terminatingConfig(allKeysWithoutGrace))
		r.install(first)
		r.start()
		var devices []*liveDevice
		for _, kind := range kindsThatNeedTerminate {
			devices = append(devices, r.device("ws", kind), r.device("wss", kind))
		}
		r.moveAfterEachHandover(devices, a, b, first, second)
		for _, d := range devices {
			d.stream.Close()
		}
		for _, d := range devices { // The saved CONNECT still had the will.
			d.awaitWills(1)
		}
	})
}

// cutNearEnd splits off the last five bytes of a frame or a packet.
func cutNearEnd(whole []byte) (beginning, rest []byte) {
	at := len(whole) - 5
	return whole[:at], whole[at:]
}

// wantRelayed writes to one side of a connection, and fails the test unless the other side reads the wanted bytes next.
func wantRelayed(t testing.TB, from, to net.Conn, send, want []byte) {
	t.Helper()
	must.Value(from.Write(send))(t)
	to.SetReadDeadline(time.Now().Add(patience()))
	got := make([]byte, len(want))
	if n, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the other side read % x, %v; want % x", got[:n], err, want)
	}
}

func TestCompatATerminatedWebSocketIsHandedOverInTheMiddleOfAFrame(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		accepted := make(chan net.Conn)
		node := startFake(t, func(c net.Conn) {
			select {
			case accepted <- c:
				<-t.Context().Done()
			case <-t.Context().Done():
			}
		})
		l := startUpgradableWith(t, first, fmt.Sprintf(`
listeners:
  ws: {bind: 127.0.0.1:0, upstream: emqx, protocol: mqtt_ws, websocket: {terminate: true}}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
		toClient := func(packet []byte) []byte { return serverFrame(websocket.BinaryMessage, packet) }
		fromClient := func(packet []byte) []byte { return clientFrame(websocket.BinaryMessage, packet) }
		open := func(id string) (client, endpoint net.Conn) {
			client = openMQTTWebSocket(t, new(net.Dialer), nil, "ws://"+l.addr("ws")+"/mqtt").NetConn()
			t.Cleanup(func() { client.Close() })
			connect, connack := testmqtt.Connect(id, 0), []byte{packetConnack, 2, 0, 0}
			must.Value(client.Write(fromClient(connect)))(t)
			if !finishes(t, "the connection to the endpoint", func() { endpoint = <-accepted }) {
				t.FailNow()
			}
			wantRelayed(t, client, endpoint, nil, connect)
			wantRelayed(t, endpoint, client, connack, toClient(connack))
			return client, endpoint
		}
		pingreq, pingresp := []byte{packetPingreq, 0}, []byte{packetPingresp, 0}
		publish := testmqtt.Packet(packetPublish, testmqtt.String("topic"), bytes.Repeat([]byte("x"), 200)) // Its length takes two bytes.
		packetBeginning, packetRest := cutNearEnd(publish)
		dataBeginning, dataRest := cutNearEnd(fromClient(publish))
		frameBeginning, _ := cutNearEnd(toClient(publish))
		pingBeginning, pingRest := cutNearEnd(clientFrame(websocket.PingMessage, []byte("second ping")))

		// In each step, the bytes that arrive show that the first process has read the whole write.
		// This client stops inside a data frame, and its endpoint stops inside the length of a packet.
		publisher, publisherEndpoint := open("publisher")
		wantRelayed(t, publisher, publisherEndpoint, dataBeginning, packetBeginning)
		wantRelayed(t, publisherEndpoint, publisher, slices.Concat(pingresp, publish[:2]), toClient(pingresp))

		// This client's endpoint stops inside a packet, so the first pong has to wait. The client stops inside its second ping.
		pinger, pingerEndpoint := open("pinger")
		wantRelayed(t, pingerEndpoint, pinger, packetBeginning, frameBeginning)
		firstPing := clientFrame(websocket.PingMessage, []byte("first ping"))
		wantRelayed(t, pinger, pingerEndpoint, slices.Concat(firstPing, fromClient(pingreq), pingBeginning), pingreq)

		l.upgradeTo(second)
		wantRelayed(t, publisher, publisherEndpoint, dataRest, packetRest)
		wantRelayed(t, publisherEndpoint, publisher, publish[2:], toClient(publish))
		wantRelayed(t, pingerEndpoint, pinger, packetRest, slices.Concat(packetRest, serverFrame(websocket.PongMessage, []byte("first ping"))))
		wantRelayed(t, pinger, pinger, pingRest, serverFrame(websocket.PongMessage, []byte("second ping")))
	})
}

func TestCompatADryRunCountsWhoGainsFromTerminateOnAnEdgeOfTheOtherVersion(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		c, asking, asked := newCluster(t), newLiveRig(t, a, b), newLiveRig(t, a, b)
		asking.install(first)
		asked.install(second)
		for _, r := range []*liveRig{asking, asked} {
			r.join(c, r.config(graceOff))
			r.start()
		}
		for _, kind := range kindsThatNeedTerminate {
			asked.device("ws", kind)
		}
		eventually(t, func() string { // An edge is known to report only some time after it has joined.
			asking.enable(b) // Each edge has drained b at its start, and the other edge's drain may arrive late.
			out, errs, _ := runVersion(t, first, "drain", "--admin", asking.admin, "--host", a.host, "--dry-run", "--json")
			var got maintenance.Forecast
			if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Edges) != 2 {
				return fmt.Sprintf("want a forecast for two edges, got %v: %s%s", err, out, errs)
			}
			if want := (maintenance.Gains{Grace: 1, Terminate: 3, TerminateAndTranslate: 1}); got.Gains != want {
				return fmt.Sprintf("gains = %+v, want %+v", got.Gains, want)
			}
			return ""
		})
	})
}
