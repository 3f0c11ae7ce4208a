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
	// maxStalledRounds is how long verdicts are kept while logins stall. A round lasts a second by default, and in a partition logins
	// stall for EMQX's net_ticktime of 120 s.
	maxStalledRounds = 180
	// longSplitRounds is how long a node has to be outside before [AvoidThenClose] disconnects its clients. Messages for them wait in
	// the buffers of EMQX's RPC connections, so a short split often only delays them, and a client that leaves the node loses them. A long
	// split delays them by minutes, or loses them all once a buffer is full.
	longSplitRounds = 60
	// maxNodesInReason limits the other nodes that a reason lists.
	maxNodesInReason = 5
)

// Verdict is the check's conclusion about a node. Node A "hears" node B if a test message published on B arrives on the check's connection
// to A. The values are part of the API, of a metric and of the handover.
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
	// Heard means "has passed since it started". It is cleared when the node may have restarted.
	Heard bool `json:"heard,omitempty"`
	// Returned means "is presumably starting, or about to": this edge has seen it appear, go down or drop the check's connection, and
	// it has not passed since.
	Returned bool `json:"returned,omitempty"`
	// OutsideRounds counts the rounds that have confirmed the verdict Outside since the node last passed or started.
	OutsideRounds int `json:"outside_rounds,omitempty"`

	lastFinding Verdict
	streak      int // How many rounds in a row have found lastFinding.
	// The node refuses the check's MQTT account, and no other node accepts it, so the node is not to blame. This is not handed over,
	// because the next process finds it out in its first round.
	accountAtFault bool
}

// finding is what one round says about a node.
type finding struct {
	verdict Verdict
	reason  string

	conclusive    bool // It needs no confirmation by further rounds.
	heardByOthers bool // The node passes, and another one has heard it.
}

// judge turns the observations of each round into a verdict for each node.
type judge struct {
	nodes         map[string]*Judgement
	stalledRounds int // The rounds in a row without a majority in which a login was outstanding.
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

// markRestarted forgets what is known about a node.
func (j *judge) markRestarted(name string) {
	*j.nodes[name] = Judgement{Verdict: Waiting, Returned: true}
}

// updateVerdicts is called after each round. seen has the observations of all nodes.
func (j *judge) updateVerdicts(r *rounds, seen map[string]observation) {
	// A node can be checked only if it hears its own messages.
	checked := slices.DeleteFunc(slices.Sorted(maps.Keys(seen)), func(name string) bool { return !r.hearsItself(name) })
	majority := r.majority(checked, len(seen))
	if majority == nil && hasOutstandingLogin(seen) {
		j.stalledRounds++
	} else {
		j.stalledRounds = 0
	}
	for name, o := range seen {
		node := j.nodes[name]
		node.accountAtFault = o.accountAtFault
		found := findingFor(r, name, o, checked, majority)
		if !j.ignores(found, node) {
			node.update(found)
		}
	}
}

func hasOutstandingLogin(seen map[string]observation) bool {
	for _, o := range seen {
		if o.state == loggingIn {
			return true
		}
	}
	return false
}

// ignores reports whether a node keeps its verdict in spite of a finding. After an upgrade the check must log in again, and during a
// partition those logins hang. The majority then only seems to be missing. So for up to maxStalledRounds, only a conclusive finding changes
// a verdict that rests on messages.
func (j *judge) ignores(f finding, node *Judgement) bool {
	loginsStall := j.stalledRounds > 0 && j.stalledRounds <= maxStalledRounds
	restsOnMessages := node.Verdict == Passes || node.Verdict == Outside || node.Verdict == Split
	return loginsStall && restsOnMessages && !f.conclusive
}

// findingFor returns what the latest round says about a node. checked are the nodes that hear themselves. majority is nil if there is none.
//
// A checked node is outside if messages are lost between it and a node of the majority. It is split if it does not belong to a majority,
// and messages are lost between it and another checked node. Otherwise it passes.
func findingFor(r *rounds, name string, o observation, checked, majority []string) finding {
	switch {
	case o.state == unreachable:
		return finding{verdict: Down, reason: o.err.Error(), conclusive: true}
	case o.state == refused:
		return finding{verdict: Unchecked, reason: o.err.Error(), conclusive: true}
	case o.state == loggingIn:
		return finding{verdict: Unchecked, reason: "it does not answer the login"}
	case !r.hearsItself(name):
		return finding{verdict: Unchecked, reason: "it does not deliver its own message"}
	}
	if cutOff := r.cutOffFrom(name, majority); len(cutOff) > 0 {
		return finding{verdict: Outside, reason: describeLoss(r, name, cutOff)}
	}
	inMajority := slices.Contains(majority, name)
	if cutOff := r.cutOffFrom(name, checked); len(cutOff) > 0 && !inMajority {
		return finding{verdict: Split, reason: describeLoss(r, name, cutOff)}
	}
	return finding{verdict: Passes, heardByOthers: len(checked) > 1}
}

// update applies the finding of a round. It becomes the verdict if it is conclusive, if verdictRounds rounds in a row agree, or if another
// node has heard this one for the first time. Until then the old verdict stays, unless it is plainly out of date: then the node is waiting.
func (n *Judgement) update(f finding) {
	n.countRound(f.verdict)

	confirmed := f.conclusive || n.streak >= verdictRounds
	hasPassedBefore := n.Heard
	firstPass := f.heardByOthers && !hasPassedBefore
	wasDown := n.Verdict == Down
	noLongerUnchecked := n.Verdict == Unchecked && f.verdict != Unchecked && !hasPassedBefore
	switch {
	case confirmed, firstPass:
		n.Verdict = f.verdict
		n.Reason = f.reason
	case wasDown, noLongerUnchecked: // A node that is still down has a conclusive finding.
		n.Verdict = Waiting
		n.Reason = ""
	}

	switch n.Verdict {
	case Passes:
		n.Heard = true
		n.Returned = false
		n.OutsideRounds = 0
	case Down:
		n.Heard = false
		n.Returned = true
		n.OutsideRounds = 0
	case Outside:
		if f.verdict == Outside { // The verdict outlasts the split by some rounds, in which no eviction must begin.
			n.OutsideRounds++
		}
	}
}

// countRound counts the rounds in a row that have found the same verdict.
func (n *Judgement) countRound(found Verdict) {
	// In a large cluster, a "small" round tests only the pairs that include one node; see [rounds]. It cannot tell which node of a failing
	// pair is outside, so it finds Split. If the next round, which tests all pairs, finds Outside, the count continues.
	confirmsSmallRound := found == Outside && n.lastFinding == Split && n.streak <= 1
	if found != n.lastFinding && !confirmsSmallRound {
		n.streak = 0
	}
	n.lastFinding = found
	n.streak++
}

// describeLoss says which messages between a node and others are lost.
func describeLoss(r *rounds, name string, others []string) string {
	someMissIt := slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{from: name, to: other}] })
	itMissesSome := slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{from: other, to: name}] })
	format := "messages between it and %s are lost"
	switch {
	case !someMissIt:
		format = "messages from %s do not reach it"
	case !itMissesSome:
		format = "its messages do not reach %s"
	}
	list := strings.Join(others[:min(len(others), maxNodesInReason)], ", ")
	if len(others) > maxNodesInReason {
		list += fmt.Sprintf(" and %d more", len(others)-maxNodesInReason)
	}
	return fmt.Sprintf(format, list)
}
