package delivery

import "github.com/mqedge/mqedge/internal/slicesx"

// withhold decides which nodes get no new clients. It marks the nodes that are outside the cluster, or have not passed the check since
// they started. Then it releases them again if the remaining nodes are too few or no better.
func (r *Result) withhold(judgements map[string]*Judgement) {
	passing := r.countPassing()
	if len(r.Nodes) == 2 {
		r.withholdOneOfTwo(judgements)
	} else if isMajority(passing, len(r.Nodes)) {
		r.withholdOutsiders(judgements)
	}
	counts := r.countServing(judgements)
	r.releaseIfNeeded(counts)
	r.withholdsNew = canWithholdNewNode(counts, passing, len(r.Nodes))
}

func (r *Result) countPassing() int {
	return slicesx.Count(r.Nodes, func(n Node) bool { return n.Verdict == Passes })
}

// withholdOneOfTwo withholds a node that has appeared or restarted and has not passed since, if the other node is trusted. There is no
// majority against one of two nodes, but a node that has just started has no sessions to lose.
func (r *Result) withholdOneOfTwo(judgements map[string]*Judgement) {
	for i := range r.Nodes {
		candidate := judgements[r.Nodes[i].Name]
		other := judgements[r.Nodes[1-i].Name]
		appearedOrRestarted := candidate.Returned
		justStarted := appearedOrRestarted && candidate.mustPassFirst()
		r.Nodes[i].Withheld = justStarted && other.isTrusted()
	}
}

// withholdOutsiders withholds the nodes that are outside the majority, and those that have not passed yet.
func (r *Result) withholdOutsiders(judgements map[string]*Judgement) {
	for i := range r.Nodes {
		j := judgements[r.Nodes[i].Name]
		r.Nodes[i].Withheld = j.Verdict == Outside || j.mustPassFirst()
	}
}

// mustPassFirst reports whether a node has yet to show that it is in its cluster. That is not demanded while no node accepts the check's
// MQTT account, because the node could not pass then.
func (n *Judgement) mustPassFirst() bool {
	passedSinceStart := n.Heard
	return !passedSinceStart && !n.accountAtFault
}

// isTrusted reports whether a node has passed since it started, and can still be checked.
func (n *Judgement) isTrusted() bool { return n.Heard && n.Verdict != Unchecked }

// servingCounts counts the nodes that are not down and would get clients without the check.
type servingCounts struct {
	withheld  int
	remaining int // Those that are not withheld.
	trusted   int // Those of the remaining ones that are trusted.
}

func (r *Result) countServing(judgements map[string]*Judgement) (count servingCounts) {
	for _, n := range r.Nodes {
		inService := n.serves && n.Verdict != Down
		if !inService {
			continue
		}
		if n.Withheld {
			count.withheld++
			continue
		}
		count.remaining++
		if judgements[n.Name].isTrusted() {
			count.trusted++
		}
	}
	return count
}

// releaseIfNeeded releases all withheld nodes if they outnumber the remaining ones, because a few must not carry the load of many. If no
// trusted node remains, it releases those that are not known to lose messages.
func (r *Result) releaseIfNeeded(counts servingCounts) {
	// If no node remains at all, nothing is overloaded: a pool uses withheld nodes as a last resort for new clients, and evictions pause.
	overloadsRemaining := counts.remaining > 0 && counts.withheld > counts.remaining
	for i := range r.Nodes {
		n := &r.Nodes[i]
		noBetterNode := counts.trusted == 0 && !n.losesMessages()
		if overloadsRemaining || noBetterNode {
			n.Withheld = false
		}
	}
}

// canWithholdNewNode reports whether the rules of [Result.withhold] would withhold a node that appeared now.
func canWithholdNewNode(counts servingCounts, passing, nodes int) bool {
	othersCanCarry := counts.trusted > 0 && counts.withheld < counts.remaining
	passingNodesStayMajority := isMajority(passing, nodes+1)
	becomesOneOfTwo := nodes == 1
	return (passingNodesStayMajority || becomesOneOfTwo) && othersCanCarry
}
