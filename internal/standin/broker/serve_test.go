package broker_test

import (
	"bufio"
	"net/http"
	"testing"

	paho "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestAnInvalidCONNECTIsRefused(t *testing.T) {
	b := start(t, broker.Options{})
	for name, c := range map[string]struct {
		connect []byte
		want    string
	}{
		"an unknown version":      {testmqtt.Login{Level: 6, ClientID: "device"}.Packet(), "\x20\x02\x00\x01"},
		"a session without an id": {testmqtt.Login{Level: 4, Persistent: true}.Packet(), "\x20\x02\x00\x02"},
		"the reserved flag":       {[]byte("\x10\x0d\x00\x04MQTT\x04\x03\x00\x3c\x00\x01c"), ""},
		"the same in MQTT 5":      {[]byte("\x10\x0e\x00\x04MQTT\x05\x03\x00\x3c\x00\x00\x01c"), "\x20\x03\x00\x95\x00"},
		"a QoS without a will":    {[]byte("\x10\x0d\x00\x04MQTT\x04\x0a\x00\x3c\x00\x01c"), ""},
		"a trailing byte":         {[]byte("\x10\x0e\x00\x04MQTT\x04\x02\x00\x3c\x00\x01cx"), ""},
		"another protocol":        {[]byte("\x10\x0e\x00\x04AMQP\x05\x02\x00\x3c\x00\x00\x01c"), ""},
		"a will for a wildcard":   {[]byte("\x10\x12\x00\x04MQTT\x04\x06\x00\x3c\x00\x01c\x00\x01#\x00\x00"), "\x20\x02\x00\x03"},
		"MQTT 3.1 without an id":  {testmqtt.Login{Level: 3}.Packet(), "\x20\x02\x00\x02"},
		"resuming without an id":  {testmqtt.Login{Level: 5, Persistent: true}.Packet(), "\x20\x03\x00\x85\x00"},
		"another packet":          {[]byte("\xc0\x00"), ""},
	} {
		if got, err := readAll(dial(t, b.Addr(), c.connect)); string(got) != c.want {
			t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
		}
	}
}

func TestAnEmptyPasswordIsAccepted(t *testing.T) {
	b := start(t, broker.Options{})
	expectConnack(t, dial(t, b.Addr(), []byte("\x10\x12\x00\x04MQTT\x04\xc2\x00\x3c\x00\x01c\x00\x01u\x00\x00")))
}

func TestAClientThatMovesInAClusterIsListedOnlyOnItsNewNode(t *testing.T) {
	cluster := broker.NewCluster()
	var nodes [2]*broker.Node
	for i := range nodes {
		nodes[i] = must.Value(cluster.Start(broker.Options{}))(t)
		t.Cleanup(nodes[i].Close)
		mqttConn(t, nodes[i], "device")
	}
	if old, current := nodes[0].Clients(), nodes[1].Clients(); len(old) != 0 || len(current) != 1 {
		t.Errorf("the old node has %+v, and the new one %+v", old, current)
	}
}

func TestTheWebSocketPortServesMQTTAndNothingElse(t *testing.T) {
	b := start(t, broker.Options{WebSocketAddr: "127.0.0.1:0"})
	received := make(chan string, 1)
	listener := paho.NewClient(paho.NewClientOptions().AddBroker("ws://" + b.WebSocketAddr() + "/mqtt").SetAutoReconnect(false))
	wait(t, listener.Connect())
	defer listener.Disconnect(0)
	subscribe(t, listener, "rooms/1", received)
	publish(t, connect(t, b, "speaker", dialPlain), "rooms/1", "21.5")
	if got := receive(t, received); got != "21.5" {
		t.Errorf("received %q, want 21.5", got)
	}

	for _, request := range []string{"GET / HTTP/1.1\r\nHost: node\r\n\r\n", v1} {
		c := dial(t, b.WebSocketAddr(), []byte(request))
		response := must.Value(http.ReadResponse(bufio.NewReader(c), nil))(t)
		response.Body.Close()
		if response.StatusCode != http.StatusBadRequest {
			t.Errorf("%q got %s", request, response.Status)
		}
	}
}
