package broker

import (
	"bufio"
	"io"
	"net"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
)

// kind is what a client with a will asks for in its CONNECT. The times are in seconds.
type kind struct {
	level             byte
	clean             bool
	expiry, willDelay uint32
}

type client struct {
	t       *testing.T
	conn    net.Conn
	r       *bufio.Reader
	level   byte
	connack packets.Packet
}

func start(t *testing.T, c *Cluster, v Version) *Node {
	n, err := c.Start(Options{ProxyProtocol: true, Version: v})
	must.Succeed(t, err)
	t.Cleanup(n.Close)
	return n
}

func connect(t *testing.T, n *Node, id string, k kind) *client {
	conn, err := net.Dial("tcp", n.Addr())
	must.Succeed(t, err)
	must.Succeed(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	t.Cleanup(func() { conn.Close() })
	_, err = io.WriteString(conn, "PROXY TCP4 127.0.0.1 127.0.0.1 1 1\r\n")
	must.Succeed(t, err)
	c, pk := &client{t: t, conn: conn, r: bufio.NewReader(conn), level: k.level}, codec.New(packets.Connect, 0)
	pk.ProtocolVersion, pk.Properties = k.level, packets.Properties{SessionExpiryInterval: k.expiry, SessionExpiryIntervalFlag: true}
	pk.Connect = packets.ConnectParams{
		ProtocolName: []byte("MQTT"), ClientIdentifier: id, Clean: k.clean,
		WillFlag: true, WillTopic: "wills", WillPayload: []byte("offline"), WillProperties: packets.Properties{WillDelayInterval: k.willDelay},
	}
	if k.level == 3 {
		pk.Connect.ProtocolName = []byte("MQIsdp")
	}
	c.connack = c.exchange(pk)
	return c
}

func (c *client) exchange(pk packets.Packet) packets.Packet {
	must.Succeed(c.t, codec.Write(c.conn, c.level, pk))
	response, err := codec.Read(c.r, c.level)
	must.Succeed(c.t, err)
	return response
}

// watchWills returns a function that reports whether a will has been published since.
func watchWills(t *testing.T, n *Node) func() bool {
	c, subscribe := connect(t, n, "watcher", kind{level: 5}), codec.New(packets.Subscribe, 1)
	subscribe.Filters = packets.Subscriptions{{Filter: "wills"}}
	c.exchange(subscribe)
	return func() bool { return c.exchange(codec.New(packets.Pingreq, 0)).FixedHeader.Type == packets.Publish }
}

func TestTheOldNodeDecidesAboutTheSessionAndTheWillAtATakeover(t *testing.T) {
	for name, c := range map[string]struct {
		from, to      Version
		first         kind
		cleanStart    bool // The second connection asks for a clean start.
		present, will bool
	}{
		"4.4 without a delay":      {from: EMQX44, to: EMQX58, first: kind{level: 5}, present: true},
		"4.4 with MQTT 3.1.1":      {from: EMQX44, to: EMQX44, first: kind{level: 4}, present: true},
		"4.4 with clean start":     {from: EMQX44, to: EMQX44, first: kind{level: 5}, cleanStart: true},
		"5.8 without a delay":      {from: EMQX58, to: EMQX44, first: kind{level: 5}, present: true, will: true},
		"5.8 with expiry 0":        {from: EMQX58, to: EMQX63, first: kind{level: 5, willDelay: 1}, present: true},
		"5.8 with clean start":     {from: EMQX58, to: EMQX58, first: kind{level: 5, expiry: 60, willDelay: 60}, cleanStart: true, will: true},
		"6.3 with expiry 0":        {from: EMQX63, to: EMQX58, first: kind{level: 5, willDelay: 1}, will: true},
		"6.3 with a clean 3.1.1":   {from: EMQX63, to: EMQX63, first: kind{level: 4, clean: true}, will: true},
		"6.3 with a lasting 3.1.1": {from: EMQX63, to: EMQX63, first: kind{level: 4}, present: true, will: true},
		"6.3 with expiry 1":        {from: EMQX63, to: EMQX63, first: kind{level: 5, expiry: 1, willDelay: 1}, present: true},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := NewCluster()
			from, to := start(t, cluster, c.from), start(t, cluster, c.to)
			published, old := watchWills(t, to), connect(t, from, "device", c.first)
			next := c.first
			next.clean = c.cleanStart
			if present, will := connect(t, to, "device", next).connack.SessionPresent, published(); present != c.present || will != c.will {
				t.Errorf("session present: %t, will published: %t", present, will)
			}
			if pk, _ := codec.Read(old.r, old.level); old.level == 5 && pk.ReasonCode != packets.ErrSessionTakenOver.Code {
				t.Errorf("the old connection got %+v", pk)
			}
		})
	}
}

func TestOnlyEMQX44StatesNoReceiveMaximum(t *testing.T) {
	for v, want := range map[Version]uint16{EMQX44: 0, EMQX58: 32, EMQX63: 32} {
		if got := connect(t, start(t, NewCluster(), v), "device", kind{level: 5}).connack.Properties.ReceiveMaximum; got != want {
			t.Errorf("version %d states %d, want %d", v, got, want)
		}
	}
}

func TestADisconnectThatLowersTheExpiryToZeroLosesADelayedWill(t *testing.T) {
	for _, v := range []Version{EMQX44, EMQX58, EMQX63} {
		for k, want := range map[kind]bool{{level: 5, expiry: 60, willDelay: 60}: false, {level: 5, expiry: 60}: true, {level: 5, willDelay: 60}: true} {
			n := start(t, NewCluster(), v)
			published, c := watchWills(t, n), connect(t, n, "device", k)
			_, err := io.WriteString(c.conn, "\xe0\x07\x04\x05\x11\x00\x00\x00\x00") // "with will", and Session Expiry 0
			must.Succeed(t, err)
			_, err = io.ReadAll(c.r)
			must.Succeed(t, err)
			if connect(t, n, "device", k).connack.SessionPresent || published() != want {
				t.Errorf("version %d, %+v: want no session, and the will: %t", v, k, want)
			}
		}
	}
}
