package delivery

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	// verdictRounds is how many rounds in a row must agree before a verdict changes.
	verdictRounds = 3
	// maxStalledRounds is how long verdicts are kept while logins stall. In a partition they do so for EMQX's net_ticktime of 120 s.
	maxStalledRounds = 180
	// maxNamed limits the other nodes that a reason lists.
	maxNamed = 5
)

// Verdict is what the check knows about a node. The values are part of the API, of a metric and of the handover.
type Verdict string

const (
	Waiting   Verdict = "waiting"   // It is new or may have restarted, and the check has no result yet.
	Passes    Verdict = "passes"    // It is part of the majority. Without a majority: it hears all nodes that can be checked.
	Outside   Verdict = "outside"   // It does not hear the majority, or is not heard by it.
	Split     Verdict = "split"     // It does not hear some nodes, or is not heard by them, and it is unclear which side is wrong.
	Unchecked Verdict = "unchecked" // It does not hear itself.
	Down      Verdict = "down"      // It accepts no connections, or closes them without a response.
)

// Judgement is what the check remembers of a node. It is passed to the next process in an upgrade.
type Judgement struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason,omitempty"`
	// Heard is set once the node has passed, until it may have restarted.
	Heard bool `json:"heard,omitempty"`
	// Returned is set if the node has not been heard since this edge saw it appear or lost its connection.
	Returned bool `json:"returned,omitempty"`

	latest  Verdict // What the latest round has found.
	rounds  int     // How many rounds in a row have found that.
	excused bool    // It refuses the check, but the account is to blame. The next process finds that out in its first round.
}

// finding is what one round says about a node.
type finding struct {
	verdict Verdict
	reason  string

	certain   bool // It needs no confirmation by further rounds.
	witnessed bool // The node passes, and another one has heard it.
}

// judge gives the verdicts.
type judge struct {
	nodes   map[string]*Judgement
	stalled int // The rounds in a row without a majority in which a login was outstanding.
}

// setNodes adds and removes nodes. A node that is added later than the first ones has appeared while this edge was watching.
func (j *judge) setNodes(names []string) {
	appearsLater := len(j.nodes) > 0
	maps.DeleteFunc(j.nodes, func(name string, _ *Judgement) bool { return !slices.Contains(names, name) })
	for _, name := range names {
		if j.nodes[name] == nil {
			j.nodes[name] = &Judgement{Verdict: Waiting, Returned: appearsLater}
		}
	}
}

// restarted forgets what is known about a node.
func (j *judge) restarted(name string) { *j.nodes[name] = Judgement{Verdict: Waiting, Returned: true} }

// round updates the verdicts after a round. seen has the observations of all nodes.
func (j *judge) round(r *rounds, seen map[string]observation) {
	// A node can be checked only if it hears its own messages.
	checked := slices.DeleteFunc(slices.Sorted(maps.Keys(seen)), func(name string) bool { return !r.hearsItself(name) })
	majority := r.majority(checked, len(seen))
	if majority == nil && hasOutstandingLogin(seen) {
		j.stalled++
	} else {
		j.stalled = 0
	}
	for name, o := range seen {
		node := j.nodes[name]
		node.excused = o.excused
		found := find(r, name, o, checked, majority)
		if !j.ignores(found, node) {
			node.update(found)
		}
	}
}

func hasOutstandingLogin(seen map[string]observation) bool {
	for _, o := range seen {
		if o.contact == loggingIn {
			return true
		}
	}
	return false
}

// ignores reports whether a node keeps its verdict in spite of a finding. A missing majority means nothing while this edge cannot log in, as
// after an upgrade during a partition. So for up to maxStalledRounds, only a certain finding changes a verdict that rests on messages.
func (j *judge) ignores(f finding, node *Judgement) bool {
	loginsStall := j.stalled > 0 && j.stalled <= maxStalledRounds
	restsOnMessages := node.Verdict == Passes || node.Verdict == Outside || node.Verdict == Split
	return loginsStall && restsOnMessages && !f.certain
}

// find returns what the latest round says about a node. checked are the nodes that hear themselves, and majority is nil if there is none.
//
// A node that can be checked is outside if it lacks a link to a node of the majority. It is split if it does not belong to a majority and lacks
// a link to another checked node. Otherwise it passes.
func find(r *rounds, name string, o observation, checked, majority []string) finding {
	switch {
	case o.contact == unreachable:
		return finding{verdict: Down, reason: o.err.Error(), certain: true}
	case o.contact == refused:
		return finding{verdict: Unchecked, reason: o.err.Error(), certain: true}
	case o.contact == loggingIn:
		return finding{verdict: Unchecked, reason: "it does not answer the login"}
	case !r.hearsItself(name):
		return finding{verdict: Unchecked, reason: "it does not deliver its own message"}
	}
	if cutOff := r.unlinked(name, majority); len(cutOff) > 0 {
		return finding{verdict: Outside, reason: describe(r, name, cutOff)}
	}
	inMajority := slices.Contains(majority, name)
	if cutOff := r.unlinked(name, checked); len(cutOff) > 0 && !inMajority {
		return finding{verdict: Split, reason: describe(r, name, cutOff)}
	}
	return finding{verdict: Passes, witnessed: len(checked) > 1}
}

// update applies the finding of a round. It becomes the verdict if it is certain, if verdictRounds rounds in a row agree, or if another node has
// heard this one for the first time. Until then the old verdict stays, unless it is plainly out of date: then the node is waiting.
func (n *Judgement) update(f finding) {
	n.countRound(f.verdict)

	confirmed := f.certain || n.rounds >= verdictRounds
	firstHeard := f.witnessed && !n.Heard
	noLongerDown := n.Verdict == Down // If it still is, the finding is certain.
	noLongerUnchecked := n.Verdict == Unchecked && f.verdict != Unchecked && !n.Heard
	switch {
	case confirmed, firstHeard:
		n.Verdict = f.verdict
		n.Reason = f.reason
	case noLongerDown, noLongerUnchecked:
		n.Verdict = Waiting
		n.Reason = ""
	}

	switch n.Verdict {
	case Passes:
		n.Heard = true
		n.Returned = false
	case Down:
		n.Heard = false
		n.Returned = true
	}
}

// countRound counts the rounds in a row that have found the same verdict.
func (n *Judgement) countRound(found Verdict) {
	// A small round cannot tell whether the hub or the other node is outside, so the full round after it continues its count.
	settlesSmallRound := found == Outside && n.latest == Split && n.rounds <= 1
	if found != n.latest && !settlesSmallRound {
		n.rounds = 0
	}
	n.latest = found
	n.rounds++
}

// describe says which messages between a node and others are lost.
func describe(r *rounds, name string, others []string) string {
	someMissIt := slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{from: name, to: other}] })
	itMissesSome := slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{from: other, to: name}] })
	format := "messages between it and %s are lost"
	switch {
	case !someMissIt:
		format = "messages from %s do not reach it"
	case !itMissesSome:
		format = "its messages do not reach %s"
	}
	list := strings.Join(others[:min(len(others), maxNamed)], ", ")
	if len(others) > maxNamed {
		list += fmt.Sprintf(" and %d more", len(others)-maxNamed)
	}
	return fmt.Sprintf(format, list)
}
