package e2e

import (
	"bufio"
	"net"
	"slices"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

const (
	// watcherName is the client that stays connected throughout a conversation, and subscribes to the status and data of all others.
	watcherName = "watcher"
	// markerTopic has a retained message that marks the end of the others.
	markerTopic = "marker"
)

// playback has the clients that play a conversation in one way: directly, or through the edge.
type playback struct {
	t         *testing.T
	rig       *conversationRig
	way       string
	dial      func(testing.TB) net.Conn
	namespace string                      // It begins each client id and topic, because all playbacks share the broker.
	clients   map[string]*observingClient // The connected ones, by name.
	observed  observations                // In the current step.
}

func newPlayback(t *testing.T, rig *conversationRig, way string, dial func(testing.TB) net.Conn) *playback {
	p := &playback{t: t, rig: rig, way: way, dial: dial, namespace: uniqueName("c"), clients: make(map[string]*observingClient)}
	p.login(watcherName, watcherName, plainKind)
	p.publish(watcherName, publication{topic: markerTopic, payload: "end", retain: true})
	p.subscribe(watcherName, p.topic("status/+"), 2)
	p.subscribe(watcherName, p.topic("data/#"), 2)
	return p
}

// play returns everything that the clients observe because of a step.
func (p *playback) play(step conversationStep) observations {
	finished := false
	defer func() {
		if !finished {
			p.t.Logf("the last step was abandoned %s, after:\n%s", p.way, p.observed)
		}
	}()
	p.observed = nil
	step.play(p)
	for _, c := range p.clients {
		c.settle()
	}
	finished = true
	p.observed.sort()
	return p.observed
}

func (p *playback) topic(name string) string { return p.namespace + "/" + name }

func (p *playback) clientID(id string) string { return p.namespace + "-" + id }

// connect returns a new connection and its CONNACK. It tries again while EMQX is busy removing the previous connection of the id.
func (p *playback) connect(name, id string, kind clientKind) (c *observingClient, connack packets.Packet) {
	pk := kind.connect(p.clientID(id), p.topic("status/"+name))
	pk.Connect.WillRetain = kind.will
	eventually(p.t, func() string {
		conn := p.dial(p.t)
		c = &observingClient{t: p.t, name: name, id: id, kind: kind, conn: conn, r: bufio.NewReader(conn), observed: &p.observed}
		c.send(pk)
		connack = c.mustRead()
		busy := connack.ReasonCode == packets.ErrServerBusy.Code || connack.ReasonCode == packets.Err3ServerUnavailable.Code
		if busy && p.rig.hasRealBroker() {
			conn.Close()
			return "the broker is too busy for " + name
		}
		return ""
	})
	return c, connack
}

// login connects a client, which takes over its previous connection if it has one. It then publishes the status that its will replaces.
func (p *playback) login(name, id string, kind clientKind) {
	c, connack := p.connect(name, id, kind)
	c.record(connack)
	if kind.outlivesConnection() {
		c.observe("session expiry", p.rig.sessionExpiry(p.clientID(id)))
	}
	if previous := p.clients[name]; previous != nil {
		previous.awaitClose()
	}
	p.clients[name] = c
	p.publish(name, publication{topic: "status/" + name, payload: "online", qos: 1, retain: true})
}

func (p *playback) publish(name string, m publication) {
	pk := message(p.topic(m.topic), m.payload, m.qos)
	pk.PacketID = 1
	pk.FixedHeader.Retain = m.retain
	pk.Properties.User = []packets.UserProperty{{Key: "from", Val: name}} // Only MQTT 5 encodes it.
	p.clients[name].exchange(pk)
}

// subscribe also waits for the retained messages. EMQX sends them in the background, but in the order of the subscriptions.
func (p *playback) subscribe(name, filter string, qos byte) {
	marker := p.topic(markerTopic)
	pk := codec.New(packets.Subscribe, 1)
	pk.Filters = packets.Subscriptions{{Filter: filter, Qos: qos}, {Filter: marker}}
	p.clients[name].send(pk)
	p.clients[name].receiveUntil(func(pk packets.Packet) bool { return pk.TopicName == marker })
}

// depart ends the connection of a client, and returns it.
func (p *playback) depart(name string, how departure) *observingClient {
	c := p.clients[name]
	delete(p.clients, name)
	c.depart(how)
	return c
}

// leave ends the connection of a client, and waits until the broker has done what it does at once. If it can, it waits for something other
// than the will, so that a late will is a difference.
func (p *playback) leave(name string, how departure) {
	c := p.depart(name, how)
	switch {
	case how == byReset:
		p.awaitWill()
	case !p.rig.hasRealBroker():
		// The stand-in closes a connection last, whereas EMQX closes it first.
	case !c.kind.outlivesConnection() && !c.kind.anonymous:
		p.awaitSessionEnd(c.id)
	case c.kind.publishesWill(how):
		p.awaitWill()
	}
}

func (p *playback) awaitWill() {
	watcher := p.clients[watcherName]
	for !slices.ContainsFunc(p.observed, observation.isWill) {
		watcher.handle(watcher.mustRead())
	}
}

// awaitSessionEnd tries to resume a session that is ending. EMQX responds once it has ended, and a session that lingers is present.
func (p *playback) awaitSessionEnd(id string) {
	c, connack := p.connect("probe of "+id, id, clientKind{version: 5, persistent: true})
	if connack.SessionPresent {
		c.observe("session", "lingers")
	}
	c.depart(byDisconnect)
}

// awaitNoSubscriber publishes until the broker reports that nobody subscribes to a topic. The attempts are not recorded.
func (p *playback) awaitNoSubscriber(topic string) {
	watcher := p.clients[watcherName]
	watcher.settle()
	pk := message(p.topic(topic), "probe", 1)
	pk.PacketID = 1
	eventually(p.t, func() string {
		watcher.send(pk)
		if watcher.mustRead().ReasonCode != packets.CodeNoMatchingSubscribers.Code {
			return topic + " still has a subscriber"
		}
		return ""
	})
}
