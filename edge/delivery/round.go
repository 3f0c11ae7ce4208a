package delivery

import (
	"maps"
	"slices"
)

// maxSmallCluster is the number of nodes up to which every round tests all pairs of nodes; see [rounds].
const maxSmallCluster = 10

// pair is a direction between two nodes.
type pair struct{ from, to string }

// rounds plans the test messages of each round (one interval of the check), and records which nodes hear, that is receive, each other.
//
// In a full round every node publishes to all, so the deliveries grow with the square of the nodes. While nothing changes, a large cluster gets
// small rounds instead: one node, the hub, publishes to all, and the others publish to the hub. That shows at once if any node is cut off, in
// either direction. The nodes take turns as the hub, and any change is followed by enough full rounds for a verdict.
type rounds struct {
	heard       map[pair]bool        // The pairs whose latest message has arrived.
	states      map[string]connState // As of the latest round.
	quietRounds int                  // The rounds since the latest change.
	hub         string               // "" in a full round.
}

// end takes the observations of the round that has passed, and plans the next one.
func (r *rounds) end(seen map[string]observation) {
	states := make(map[string]connState)
	var connected []string
	for name, o := range seen {
		states[name] = o.state
		if o.state == open {
			connected = append(connected, name)
		}
	}
	heard := r.heardAfter(seen, connected)

	unchanged := maps.Equal(heard, r.heard) && maps.Equal(states, r.states)
	if unchanged {
		r.quietRounds++
	} else {
		r.quietRounds = 0
	}
	r.heard = heard
	r.states = states
	r.hub = r.nextHub(connected)
}

// heardAfter returns the pairs of connected nodes whose latest message has arrived. A pair that a small round has not tested keeps its earlier
// result, unless one of the two nodes may have restarted.
func (r *rounds) heardAfter(seen map[string]observation, connected []string) map[pair]bool {
	heard := make(map[pair]bool)
	for _, to := range connected {
		for _, from := range connected {
			p := pair{from, to}
			arrived := seen[to].heard[from]
			mayHaveRestarted := seen[from].lost || seen[to].lost
			stillHolds := r.heard[p] && !r.tests(p) && !mayHaveRestarted
			if arrived || stillHolds {
				heard[p] = true
			}
		}
	}
	return heard
}

// tests reports whether the current round sends a message in a direction: a full round does for all, and a small one for those of its hub.
func (r *rounds) tests(p pair) bool {
	isFull := r.hub == ""
	return isFull || p.from == r.hub || p.to == r.hub
}

// nextHub returns the hub of the next round, or "" if that has to be a full one. It may sort connected.
func (r *rounds) nextHub(connected []string) string {
	isSmallCluster := len(connected) <= maxSmallCluster
	changedLately := r.quietRounds < verdictRounds
	if isSmallCluster || changedLately {
		return ""
	}
	slices.Sort(connected)
	return connected[r.quietRounds%len(connected)]
}

// hearsItself reports whether a node delivers the check's own message back to it.
func (r *rounds) hearsItself(node string) bool { return r.heard[pair{node, node}] }

func (r *rounds) hearEachOther(a, b string) bool { return r.heard[pair{a, b}] && r.heard[pair{b, a}] }

// cutOffFrom returns those of the others that do not hear node, or that node does not hear.
func (r *rounds) cutOffFrom(node string, others []string) []string {
	return slices.DeleteFunc(slices.Clone(others), func(other string) bool { return r.hearEachOther(node, other) })
}

// majority returns those of the checked nodes that all hear each other, if they are more than half of all known nodes. Otherwise it returns nil.
func (r *rounds) majority(checked []string, known int) []string {
	group := r.clique(checked)
	if !isMajority(len(group), known) {
		return nil
	}
	return group
}

func isMajority(some, all int) bool { return 2*some > all }

// clique returns nodes that all hear each other. It repeatedly drops the node that is cut off from the most others. In a tie, it drops all
// tied nodes, so that chance decides nothing.
func (r *rounds) clique(nodes []string) []string {
	nodes = slices.Clone(nodes)
	for {
		missing := make(map[string]int)
		worst := 0
		for _, n := range nodes {
			missing[n] = len(r.cutOffFrom(n, nodes))
			worst = max(worst, missing[n])
		}
		if worst == 0 {
			return nodes
		}
		nodes = slices.DeleteFunc(nodes, func(n string) bool { return missing[n] == worst })
	}
}
