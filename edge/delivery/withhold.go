package delivery

import "github.com/mqedge/mqedge/internal/slicesx"

// withhold decides which nodes get no clients. It marks the suspect nodes, and then releases those that the other nodes could not replace.
func (r *Result) withhold(judgements map[string]*Judgement) {
	passing := r.countPassing()
	if len(r.Nodes) == 2 {
		r.withholdOneOfTwo(judgements)
	} else if isMajority(passing, len(r.Nodes)) {
		r.withholdOutsiders(judgements)
	}
	service := r.countService(judgements)
	r.releaseIrreplaceable(service)
	r.withholdsNew = canWithholdNewNode(service, passing, len(r.Nodes))
}

func (r *Result) countPassing() int {
	return slicesx.Count(r.Nodes, func(n Node) bool { return n.Verdict == Passes })
}

// withholdOneOfTwo withholds a node that has appeared or restarted and has not been heard since, if the other node is trusted. There is no
// majority against one of two nodes, but a node that has just returned has no sessions to lose.
func (r *Result) withholdOneOfTwo(judgements map[string]*Judgement) {
	for i := range r.Nodes {
		own := judgements[r.Nodes[i].Name]
		other := judgements[r.Nodes[1-i].Name]
		justReturned := own.Returned && own.mustBeHeard()
		r.Nodes[i].Withheld = justReturned && other.isTrusted()
	}
}

// withholdOutsiders withholds the nodes that are outside the majority, and those that have not been heard yet.
func (r *Result) withholdOutsiders(judgements map[string]*Judgement) {
	for i := range r.Nodes {
		j := judgements[r.Nodes[i].Name]
		r.Nodes[i].Withheld = j.Verdict == Outside || j.mustBeHeard()
	}
}

// mustBeHeard reports whether a node has yet to show that it is in its cluster. It cannot while the check's account works nowhere.
func (n *Judgement) mustBeHeard() bool { return !n.Heard && !n.excused }

// isTrusted reports whether a node has passed since it started, and can still be checked.
func (n *Judgement) isTrusted() bool { return n.Heard && n.Verdict != Unchecked }

// serviceCount counts the nodes that are not down and would get clients without the check.
type serviceCount struct {
	withheld  int
	remaining int // Those that are not withheld.
	trusted   int // Those of the remaining ones that are trusted.
}

func (r *Result) countService(judgements map[string]*Judgement) (count serviceCount) {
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

// releaseIrreplaceable releases all withheld nodes if they outnumber the remaining ones, because a few must not carry the load of many. If no
// trusted node remains, it releases those that are not known to lose messages.
func (r *Result) releaseIrreplaceable(service serviceCount) {
	// If no node remains at all, nothing is overloaded: the pool gives new clients to the withheld nodes, and evictions pause.
	overloadsRemaining := service.remaining > 0 && service.withheld > service.remaining
	for i := range r.Nodes {
		n := &r.Nodes[i]
		noBetterNode := service.trusted == 0 && !n.losesMessages()
		if overloadsRemaining || noBetterNode {
			n.Withheld = false
		}
	}
}

// canWithholdNewNode reports whether the rules of [Result.withhold] would withhold a node that appeared now.
func canWithholdNewNode(service serviceCount, passing, nodes int) bool {
	othersCanCarry := service.trusted > 0 && service.withheld < service.remaining
	keepsMajority := isMajority(passing, nodes+1)
	becomesOneOfTwo := nodes == 1
	wouldBeSuspect := keepsMajority || becomesOneOfTwo
	return wouldBeSuspect && othersCanCarry
}
