package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

const (
	randomConversationSteps = 40
	// beyondConversation is a session expiry or will delay, in seconds, that does not pass during a conversation.
	beyondConversation = 3600
)

// conversationGenerator adds random steps to a conversation.
type conversationGenerator struct {
	*conversation
	random *rand.Rand
}

func writeRandomConversation(c *conversation, seed uint64) {
	g := conversationGenerator{c, rand.New(rand.NewPCG(seed, 0))}
	for len(c.steps) < randomConversationSteps {
		g.act(randomChoice(g.random, "car", "lamp", "meter"))
	}
	c.subscribe(watcherName, "status/+", 2) // A repeated subscription gets the retained messages.
	c.subscribe(watcherName, "data/#", 2)
}

func randomChoice[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (g conversationGenerator) act(name string) {
	current, connected := g.connected[name]
	switch n := g.random.IntN(100); {
	case !connected:
		g.login(name, g.kind())
	case n < 30:
		g.publish(name, g.publication())
	case n < 50:
		g.subscribe(name, g.filter(), g.qos())
	case n < 54:
		g.unsubscribe(name, g.filter())
	case n < 58:
		g.subscribe(watcherName, "status/+", 2)
	case n < 62:
		worker := clientKind{version: g.version(), will: g.percent(50)}
		g.stopWorker(worker, g.departure(worker), g.qos())
	case n < 72:
		g.leave(name, g.departureOrReset(current))
		g.publish(watcherName, g.publication()) // A session may have to queue it.
	case n < 80 || current.anonymous:
		g.leave(name, g.departureOrReset(current))
		g.changeID(name)
		g.login(name, g.kindWithNewID())
	case n < 92:
		g.returnAtOnce(name, g.departure(current), g.kind())
	default:
		g.login(name, g.kind())
	}
}

func (g conversationGenerator) percent(n int) bool { return g.random.IntN(100) < n }

func (g conversationGenerator) qos() byte { return randomChoice[byte](g.random, 0, 1, 2) }

func (g conversationGenerator) version() byte { return randomChoice[byte](g.random, 3, 4, 4, 5, 5) }

// filter returns filters that do not overlap, since a broker may send the copies of a message in any order.
func (g conversationGenerator) filter() string {
	return randomChoice(g.random, "data/time", "data/rooms/+")
}

func (g conversationGenerator) publication() publication {
	m := publication{topic: randomChoice(g.random, "data/time", "data/rooms/1", "data/rooms/2"), qos: g.qos(), retain: g.percent(40)}
	m.payload = fmt.Sprint("step ", len(g.steps)+1)
	switch {
	case g.percent(10):
		m.payload = "" // It removes a retained message.
	case g.percent(20):
		m.payload += strings.Repeat(".", 85+g.random.IntN(15)) // The packet has about 128 bytes, from which its length takes two bytes.
	}
	return m
}

func (g conversationGenerator) kind() clientKind {
	k := clientKind{version: g.version(), persistent: g.percent(55), will: g.percent(65)}
	if k.version < 5 {
		return k
	}
	if g.percent(50) {
		k.expiry = beyondConversation
	}
	if k.will && g.percent(25) {
		k.willDelay = beyondConversation
	}
	return k
}

func (g conversationGenerator) kindWithNewID() clientKind {
	k := g.kind()
	mayOmitID := k.version > 3 && !k.persistent
	k.anonymous = mayOmitID && g.percent(50)
	return k
}

func (g conversationGenerator) departure(k clientKind) departure {
	if k.version == 5 && g.percent(20) {
		return byDisconnectWithWill
	}
	return randomChoice(g.random, byDisconnect, byDisconnect, byClose, byClose, byProtocolError)
}

// departureOrReset chooses a reset only if a will shows when the broker has noticed it.
func (g conversationGenerator) departureOrReset(k clientKind) departure {
	if k.publishesWill(byReset) && g.percent(25) {
		return byReset
	}
	return g.departure(k)
}
