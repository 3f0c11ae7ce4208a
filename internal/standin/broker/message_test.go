package broker

import (
	"errors"
	"io"
	"net"
	"reflect"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
)

func (c *client) subscribe(filter string, qos byte) {
	pk := codec.New(packets.Subscribe, 1)
	pk.Filters = packets.Subscriptions{{Filter: filter, Qos: qos}}
	c.exchange(pk)
}

// messages returns what has been published to the client since the last call.
func (c *client) messages() (all []Message) {
	pk := c.exchange(codec.New(packets.Pingreq, 0))
	for pk.FixedHeader.Type == packets.Publish {
		all = append(all, Message{Topic: pk.TopicName, Payload: pk.Payload, QoS: pk.FixedHeader.Qos, Retain: pk.FixedHeader.Retain})
		pk = must.Value(codec.Read(c.r, c.level))(c.t)
	}
	return all
}

func (c *client) wantMessages(want ...Message) {
	c.t.Helper()
	if got := c.messages(); !reflect.DeepEqual(got, want) {
		c.t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWhichTopicsAFilterMatches(t *testing.T) {
	for _, c := range []struct {
		filter, topic string
		want          bool
	}{
		{"a/b", "a/b", true}, {"a/b", "a/c", false}, {"a", "a/b", false}, {"a/b", "a", false}, {"a", "a/", false},
		{"a/+", "a/b", true}, {"a/+", "a/", true}, {"a/+", "a", false}, {"a/+", "a/b/c", false}, {"+/+", "/b", true},
		{"#", "a/b", true}, {"a/#", "a/b/c", true}, {"a/#", "a", true}, {"a/#", "b", false}, {"a/+/#", "a", false},
		{"#", "$SYS/a", false}, {"+/a", "$SYS/a", false}, {"$SYS/#", "$SYS/a", true},
	} {
		if got := matches(c.filter, c.topic); got != c.want {
			t.Errorf("%s matches %s: %t", c.filter, c.topic, got)
		}
	}
}

func TestOverlappingSubscriptionsGetAMessageOnceUntilTheLastHasEnded(t *testing.T) {
	n := start(t, NewCluster(), EMQX58)
	c := connect(t, n, "device", kind{level: 5})
	c.subscribe("rooms/#", 0)
	c.subscribe("rooms/+", 1)
	m := Message{Topic: "rooms/1", Payload: []byte("21.5"), QoS: 1}
	must.Succeed(t, n.Publish(m))
	c.wantMessages(m)

	unsubscribe := codec.New(packets.Unsubscribe, 2)
	unsubscribe.Filters = packets.Subscriptions{{Filter: "rooms/#"}, {Filter: "rooms/+"}, {Filter: "other"}}
	if got := c.exchange(unsubscribe).ReasonCodes; string(got) != "\x00\x00\x11" {
		t.Errorf("UNSUBACK has the codes % x", got)
	}
	must.Succeed(t, n.Publish(m))
	c.wantMessages()
}

func TestALaterSubscriberInTheClusterGetsTheRetainedMessage(t *testing.T) {
	cluster := NewCluster()
	a, b, lone := start(t, cluster, EMQX58), start(t, cluster, EMQX58), start(t, cluster, EMQX58)
	lone.SetFault(Alone)
	subscriber := func(n *Node, id string) *client {
		c := connect(t, n, id, kind{level: 4})
		c.subscribe("rooms/#", 0)
		return c
	}
	early := subscriber(b, "early")
	m := Message{Topic: "rooms/1", Payload: []byte("21.5"), Retain: true}
	must.Succeed(t, a.Publish(m))
	early.wantMessages(Message{Topic: m.Topic, Payload: m.Payload})
	subscriber(b, "late").wantMessages(m)
	subscriber(lone, "outside").wantMessages()

	must.Succeed(t, a.Publish(Message{Topic: m.Topic, Retain: true}))
	subscriber(b, "after-removal").wantMessages()
}

func TestARequestKeepsItsProperties(t *testing.T) {
	c := connect(t, start(t, NewCluster(), EMQX58), "device", kind{level: 5})
	c.subscribe("requests", 0)
	sent := packets.Properties{ResponseTopic: "responses", CorrelationData: []byte("7"), User: []packets.UserProperty{{Key: "k", Val: "v"}}}
	if got := c.exchange(message{topic: "requests", properties: &sent}.packet()).Properties; !reflect.DeepEqual(got, sent) {
		t.Errorf("got %+v", got)
	}
}

func TestATopicWithAWildcardIsAProtocolError(t *testing.T) {
	c := connect(t, start(t, NewCluster(), EMQX58), "device", kind{level: 5})
	if got := c.exchange(message{topic: "rooms/#"}.packet()); got.ReasonCode != packets.ErrProtocolViolation.Code {
		t.Errorf("got %+v", got)
	}
}

func TestAClosedNodePublishesNothing(t *testing.T) {
	n := start(t, NewCluster(), EMQX58)
	n.Close()
	if err := n.Publish(Message{Topic: "rooms/1"}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestAClientThatMissesItsKeepaliveIsClosedAndItsWillPublished(t *testing.T) {
	cluster := NewCluster()
	strict := must.Value(cluster.Start(Options{ProxyProtocol: true, ServerKeepAlive: 1}))(t)
	t.Cleanup(strict.Close)
	published := watchWills(t, start(t, cluster, EMQX58))
	must.Value(io.ReadAll(connect(t, strict, "device", kind{level: 5}).r))(t)
	if !published() {
		t.Error("the will was not published")
	}
}
