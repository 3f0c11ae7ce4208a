package maintenance_test

import (
	"bytes"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
)

// deadAfter is how long gossip takes to declare an unreachable member dead.
const deadAfter = 8 * time.Second

// network carries records and messages between the edges.
type network struct {
	isolated *modelEdge // It reaches no other edge.
	lossy    bool       // Gossip takes several ticks, and messages are late or lost.
	inFlight []packet
}

type packet struct {
	from *process
	to   string // The name of a member.
	data []byte
}

// member is what one edge knows of another.
type member struct {
	maintenance.Member
	boots int
	heard time.Time
}

func (n *network) connects(a, b *modelEdge) bool { return a != n.isolated && b != n.isolated }

// Members implements maintenance.Peers.
func (p *process) Members() []maintenance.Member {
	members := append(make([]maintenance.Member, 0, edgeCount), maintenance.Member{Name: p.name, Host: p.edge.host})
	for _, m := range p.edge.members {
		if m.Name != "" {
			members = append(members, m.Member)
		}
	}
	return members
}

// Send implements maintenance.Peers.
func (p *process) Send(to string, data []byte) {
	n := &p.edge.w.network
	n.inFlight = append(n.inFlight, packet{p, to, data})
}

// meet lets every edge hear from every other.
func (w *world) meet() {
	w.eachPair(func(from, to *modelEdge) { to.process.hear(from.process) })
}

func (w *world) gossip() {
	w.eachPair(func(from, to *modelEdge) {
		switch m := &to.members[from.index]; {
		case w.network.connects(from, to) && (!w.network.lossy || w.chance(40)):
			to.process.hear(from.process)
		case !m.Dead && w.now.Sub(m.heard) >= deadAfter:
			w.logf("%s declares %s dead", to.host, m.Name)
			m.Dead, m.Since = true, to.now()
		}
	})
}

func (w *world) eachPair(f func(from, to *modelEdge)) {
	for _, from := range w.edges {
		for _, to := range w.edges {
			if from != to {
				f(from, to)
			}
		}
	}
}

// hear merges the shared records of another process, which is a live member from then on.
func (p *process) hear(from *process) {
	e, w := p.edge, p.edge.w
	m := &e.members[from.edge.index]
	if m.Name != from.name || m.Dead {
		m.Member = maintenance.Member{Name: from.name, Host: from.edge.host, Since: e.now()}
	}
	m.boots, m.heard = from.edge.boots, w.now
	changed, revision := from.store.Since(p.received[from], from.edge.now())
	p.received[from] = revision
	for _, r := range changed {
		if !r.Local {
			_, err := p.store.Accept(r, e.now())
			w.must(err)
		}
	}
	for _, c := range w.commands {
		if !c.local && from.knows.has(c) && !p.knows.has(c) {
			w.logf("%s learns of command %d", p.name, c.index)
			p.learn(c)
		}
	}
}

// deliver passes on the messages that are in flight, and the responses to them.
func (w *world) deliver() {
	n := &w.network
	var late []packet
	for i := 0; i < len(n.inFlight); i++ {
		switch m := n.inFlight[i]; {
		case n.lossy && w.chance(10): // It is lost.
		case n.lossy && w.chance(20):
			late = append(late, m)
		default:
			w.receive(m)
		}
	}
	n.inFlight = late
}

func (w *world) receive(m packet) {
	for _, e := range w.edges {
		for _, p := range []*process{e.process, e.previous} {
			if p == nil || p.name != m.to || !w.network.connects(m.from.edge, e) {
				continue
			}
			// The model knows only whole commands, so the rest of the sender's records arrive with those in a query.
			if bytes.Contains(m.data, []byte(`"records"`)) {
				p.hear(m.from)
			}
			p.coordinator.Receive(m.from.name, m.data, e.now())
		}
	}
}
