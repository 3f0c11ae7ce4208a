package e2e

import (
	"fmt"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// conversation is what some named clients do, one step after the other. Its methods add steps, which a playback plays later.
type conversation struct {
	sessionExpirySet bool // The edge has live_move.session_expiry.
	steps            []conversationStep
	connected        map[string]clientKind // The clients that are connected after the last step.
	idChanges        map[string]int
}

type conversationStep struct {
	text string
	rule *documentedDifference // nil allows no difference.
	play func(*playback)
}

// publication is a message whose topic is relative to the namespace of a playback.
type publication struct {
	topic, payload string
	qos            byte
	retain         bool
}

func newConversation(sessionExpirySet bool) *conversation {
	return &conversation{sessionExpirySet: sessionExpirySet, connected: make(map[string]clientKind), idChanges: make(map[string]int)}
}

func (c *conversation) add(text string, rule *documentedDifference, play func(*playback)) {
	c.steps = append(c.steps, conversationStep{text, rule, play})
}

func (c *conversation) id(name string) string { return fmt.Sprint(name, c.idChanges[name]) }

// changeID gives a disconnected client a new id. It keeps the topic of its status.
func (c *conversation) changeID(name string) { c.idChanges[name]++ }

// login is a takeover if the client is connected.
func (c *conversation) login(name string, kind clientKind) {
	var rule *documentedDifference
	if previous, takeover := c.connected[name]; takeover && kind.persistent && c.addsWillDelay(previous) {
		rule = willCancelledByTakeover
	}
	id := c.id(name)
	c.connected[name] = kind
	c.add(fmt.Sprintf("%s logs in as %s (%s)", name, id, kind.describe()), rule, func(p *playback) { p.login(name, id, kind) })
}

func (c *conversation) leave(name string, how departure) {
	text := fmt.Sprintf("%s leaves with %s", name, how)
	if c.willComesLate(name, how) {
		c.add(text, lateWill, func(p *playback) {
			p.depart(name, how)
			p.awaitWill()
		})
	} else {
		c.add(text, nil, func(p *playback) { p.leave(name, how) })
	}
	delete(c.connected, name)
}

// returnAtOnce lets a client log in again as soon as its connection is closed. A reset does not show when that is, so how must be no reset.
func (c *conversation) returnAtOnce(name string, how departure, kind clientKind) {
	var rule *documentedDifference
	if kind.persistent && c.willComesLate(name, how) {
		rule = willCancelledByReturn
	}
	id := c.id(name)
	c.connected[name] = kind
	c.add(fmt.Sprintf("%s leaves with %s, and returns at once (%s)", name, how, kind.describe()), rule, func(p *playback) {
		p.depart(name, how)
		p.login(name, id, kind)
	})
}

func (c *conversation) willComesLate(name string, how departure) bool {
	kind := c.connected[name]
	return kind.publishesWill(how) && kind.outlivesConnection() && c.addsWillDelay(kind)
}

func (c *conversation) publish(name string, m publication) {
	c.add(fmt.Sprintf("%s publishes %+v", name, m), nil, func(p *playback) { p.publish(name, m) })
}

func (c *conversation) subscribe(name, filter string, qos byte) {
	c.add(fmt.Sprintf("%s subscribes to %s with QoS %d", name, filter, qos), nil, func(p *playback) { p.subscribe(name, p.topic(filter), qos) })
}

func (c *conversation) unsubscribe(name, filter string) {
	c.add(fmt.Sprintf("%s unsubscribes from %s", name, filter), nil, func(p *playback) {
		pk := codec.New(packets.Unsubscribe, 1)
		pk.Filters = packets.Subscriptions{{Filter: p.topic(filter)}}
		p.clients[name].exchange(pk)
	})
}

// stopWorker stops one of two members of a shared subscription, which has not acknowledged its last job. A burst of jobs follows. The
// kind's session must end with its connection, so that the broker never has a choice between the two.
func (c *conversation) stopWorker(kind clientKind, how departure, qos byte) {
	jobs := fmt.Sprint("jobs", len(c.steps))
	ownJobs := jobs + "/own" // Only one worker at a time subscribes to it.
	c.add(fmt.Sprintf("a worker (%s) stops with %s, amid jobs with QoS %d", kind.describe(), how, qos), nil, func(p *playback) {
		join := func(name string) {
			p.login(name, jobs+name, kind)
			p.subscribe(name, "$share/workers/"+p.topic(jobs), qos)
		}
		join("stopping")
		p.subscribe("stopping", "$share/workers/"+p.topic(ownJobs), 0)
		p.publish(watcherName, publication{topic: jobs, payload: "unfinished", qos: qos})
		stopping := p.clients["stopping"]
		stopping.record(stopping.mustRead())
		join("staying")
		p.leave("stopping", how)
		if p.rig.hasRealBroker() {
			// EMQX removes a member from its groups in the background. Once it has begun, it finishes before it adds another.
			p.awaitNoSubscriber(ownJobs)
			p.subscribe("staying", "$share/workers/"+p.topic(ownJobs), 0)
		}
		for i := range 4 {
			p.publish(watcherName, publication{topic: jobs, payload: fmt.Sprint("job ", i), qos: qos})
		}
		p.clients["staying"].settle()
		p.leave("staying", byDisconnect)
	})
}

// outlivesConnection reports whether the session of such a client continues when its connection ends.
func (k clientKind) outlivesConnection() bool {
	if k.version == 5 {
		return k.expiry > 0
	}
	return k.persistent
}

// publishesWill reports whether a broker publishes the will of such a direct client as soon as it departs.
func (k clientKind) publishesWill(how departure) bool {
	delayed := k.willDelay > 0 && k.outlivesConnection()
	return k.will && how != byDisconnect && !delayed
}

func (k clientKind) describe() string {
	text := fmt.Sprintf("level=%d clean=%t will=%t", k.version, !k.persistent, k.will)
	if k.version == 5 {
		text += fmt.Sprintf(" will-delay=%d expiry=%d", k.willDelay, k.expiry)
	}
	if k.anonymous {
		text += ", but with an empty id"
	}
	return text
}
