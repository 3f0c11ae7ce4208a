package proxy

import (
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

// connectRepeatedly runs enough connections for a report, one after the other, and returns the report.
func connectRepeatedly(t *testing.T, s *Settings, endpoint string, connection func(r *rig, i int)) []reconnect.Client {
	t.Helper()
	s.Reconnects = new(reconnect.Tracker)
	r := newRig(t, s, endpoint)
	const connections = 2 * reconnect.Threshold
	for i := range connections {
		connection(r, i)
	}
	r.lines(t, connections-1) // The last one may still be open.
	return s.Reconnects.Report("", time.Now()).Clients
}

func wantPattern(t *testing.T, got []reconnect.Client, want reconnect.Pattern) {
	t.Helper()
	if len(got) != 1 || got[0].ClientID != "dev-7" || got[0].Pattern != want {
		t.Fatalf("got %+v, want dev-7 with pattern %s", got, want)
	}
	if len(got[0].Nodes) != 1 {
		t.Errorf("got the nodes %q, want the only one", got[0].Nodes)
	}
}

func TestTwoDevicesBehindALoadBalancerAreReportedWithTheirOwnAddresses(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var session *net.TCPConn
	e := newEndpoint(t, func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		mu.Lock()
		if session != nil {
			session.Close()
		}
		session = c
		mu.Unlock()
		c.Write(connack)
		io.Copy(io.Discard, c)
	})
	s := settings(MQTT)
	s.Trust = prefixes("127.0.0.0/8")
	var previous net.Conn
	got := connectRepeatedly(t, s, e.addr, func(r *rig, i int) {
		client := r.dial(t)
		send(t, client, append([]byte("PROXY TCP4 192.0.2."+strconv.Itoa(1+i%2)+" 192.0.2.9 4000 1883\r\n"), testmqtt.Connect("dev-7", 60)...))
		receive(t, client, len(connack))
		if previous != nil {
			receiveEnd(t, previous)
			previous.Close()
		}
		previous = client
	})
	wantPattern(t, got, reconnect.SharedID)
	if from := got[0].Sources; len(from) != 2 || from[0].Address.As4()[0] != 192 {
		t.Errorf("sources: %+v", from)
	}
}

func TestAClientThatSendsDisconnectIsNotReportedAsClosedByTheBroker(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		c.Write(connack)
		io.ReadFull(c, make([]byte, 2))
		c.Close()
	})
	wantPattern(t, connectRepeatedly(t, settings(MQTT), e.addr, func(r *rig, _ int) {
		client := r.dial(t)
		send(t, client, testmqtt.Connect("dev-7", 60))
		receive(t, client, len(connack))
		send(t, client, []byte{mqtt.DisconnectType, 0})
		receiveEnd(t, client)
		client.Close()
	}), reconnect.ClosedByClient)
}

func TestAWebSocketClientThatClosesAfterTheBrokersDisconnectIsReportedAsClosedByTheBroker(t *testing.T) {
	t.Parallel()
	want := reconnect.ClosedByBroker
	if !carrier.HasLoops() { // The portable relay does not expose its followers.
		want = reconnect.ClosedByClient
	}
	endpoint := webSocketEndpoint(t, mqtt.AppendDisconnect(connackOf(5, 0), 0x8e))
	wantPattern(t, connectRepeatedly(t, settings(MQTTOverWebSocket), endpoint, func(r *rig, i int) {
		client := webSocketClient(t, r.dial(t))
		must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("dev-7")["5"]))
		client.ReadMessage()
		client.Close()
		r.lines(t, i+1)
	}), want)
}

func TestConnectionsThatMqedgeClosesAreNoReconnects(t *testing.T) {
	t.Parallel()
	got := connectRepeatedly(t, settings(MQTT), newEndpoint(t, broker).addr, func(r *rig, _ int) {
		client := r.dial(t)
		send(t, client, testmqtt.Connect("dev-7", 60))
		receive(t, client, len(connack))
		CloseAll([]*Listener{r.Listener}, reason.EndpointDrained)
		io.Copy(io.Discard, client)
		client.Close()
	})
	if len(got) != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestRefusedConnectionsAreNoReconnects(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, func(c *net.TCPConn) {
		mqtt.ReadConnect(c, nil, 1<<16)
		c.Write([]byte{0x20, 2, 0, 4}) // bad user name or password
		c.Close()
	})
	got := connectRepeatedly(t, settings(MQTT), e.addr, func(r *rig, _ int) {
		client := r.dial(t)
		send(t, client, testmqtt.Connect("dev-7", 60))
		receiveEnd(t, client)
		client.Close()
	})
	if len(got) != 0 {
		t.Errorf("got %+v", got)
	}
}
