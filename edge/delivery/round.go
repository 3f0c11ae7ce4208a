package delivery

import (
	"maps"
	"slices"
)

// maxAlwaysFull is the number of nodes up to which every round is a full one.
const maxAlwaysFull = 10

// pair is a direction between two nodes.
type pair struct{ from, to string }

// rounds plans the rounds, and knows which node hears which.
//
// In a full round every node publishes to all, so the deliveries grow with the square of the nodes. While nothing changes, a large cluster gets
// small rounds instead: one node, the hub, publishes to all, and the others publish to the hub. That shows at once if any node is cut off, in
// either direction. The nodes take turns as the hub, and any change is followed by enough full rounds for a verdict.
type rounds struct {
	heard    map[pair]bool      // The pairs whose latest message has arrived.
	contacts map[string]contact // As of the latest round.
	quiet    int                // The rounds since the latest change.
	hub      string             // "" in a full round.
}

// end takes the observations of the round that has passed, and plans the next one.
func (r *rounds) end(seen map[string]observation) {
	heard, contacts := make(map[pair]bool), make(map[string]contact)
	var connected []string
	for to, o := range seen {
		if contacts[to] = o.contact; o.contact != open {
			continue
		}
		connected = append(connected, to)
		for from, sender := range seen {
			tested := r.hub == "" || r.hub == from || r.hub == to || o.lost || sender.lost
			if p := (pair{from, to}); sender.contact == open && (o.heard[from] || !tested && r.heard[p]) {
				heard[p] = true
			}
		}
	}
	if r.quiet++; !maps.Equal(heard, r.heard) || !maps.Equal(contacts, r.contacts) {
		r.quiet = 0
	}
	r.heard, r.contacts, r.hub = heard, contacts, ""
	if len(connected) > maxAlwaysFull && r.quiet >= verdictRounds {
		slices.Sort(connected)
		r.hub = connected[r.quiet%len(connected)]
	}
}

// linked reports whether two nodes hear each other in both directions.
func (r *rounds) linked(a, b string) bool { return r.heard[pair{a, b}] && r.heard[pair{b, a}] }

// unlinked returns those of the others that a node is not linked with.
func (r *rounds) unlinked(node string, others []string) []string {
	return slices.DeleteFunc(slices.Clone(others), func(other string) bool { return r.linked(node, other) })
}

// core returns nodes that all hear each other. It repeatedly leaves out those with the most missing links. If several have equally many, it
// leaves out all of them, so that chance decides nothing.
func (r *rounds) core(nodes []string) []string {
	nodes = slices.Clone(nodes)
	for {
		missing, worst := make(map[string]int), 0
		for _, n := range nodes {
			missing[n] = len(r.unlinked(n, nodes))
			worst = max(worst, missing[n])
		}
		if worst == 0 {
			return nodes
		}
		nodes = slices.DeleteFunc(nodes, func(n string) bool { return missing[n] == worst })
	}
}
