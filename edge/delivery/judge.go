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

	latest Verdict // What the latest round has found,
	rounds int     // and how many rounds in a row have.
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

// setNodes adds and removes nodes.
func (j *judge) setNodes(names []string) {
	first := len(j.nodes) == 0
	maps.DeleteFunc(j.nodes, func(name string, _ *Judgement) bool { return !slices.Contains(names, name) })
	for _, name := range names {
		if j.nodes[name] == nil {
			j.nodes[name] = &Judgement{Verdict: Waiting, Returned: !first}
		}
	}
}

// restarted forgets what is known about a node.
func (j *judge) restarted(name string) { *j.nodes[name] = Judgement{Verdict: Waiting, Returned: true} }

// round updates the verdicts. seen has every node.
func (j *judge) round(r *rounds, seen map[string]observation) {
	checked := slices.DeleteFunc(slices.Sorted(maps.Keys(seen)), func(name string) bool { return !r.linked(name, name) })
	majority := r.core(checked)
	if 2*len(majority) <= len(seen) {
		majority = nil
	}
	// A missing majority means nothing while this edge cannot log in, as after an upgrade during a partition.
	j.stalled++
	if majority != nil || !slices.ContainsFunc(slices.Collect(maps.Values(seen)), func(o observation) bool { return o.contact == loggingIn }) {
		j.stalled = 0
	}
	for name, o := range seen {
		n, f := j.nodes[name], find(r, name, o, checked, majority)
		if f.certain || j.stalled == 0 || j.stalled > maxStalledRounds || !slices.Contains([]Verdict{Passes, Outside, Split}, n.Verdict) {
			n.update(f)
		}
	}
}

func find(r *rounds, name string, o observation, checked, majority []string) finding {
	switch {
	case o.contact == unreachable:
		return finding{verdict: Down, reason: o.err.Error(), certain: true}
	case o.contact == refused:
		return finding{verdict: Unchecked, reason: o.err.Error(), certain: true}
	case o.contact == loggingIn:
		return finding{verdict: Unchecked, reason: "it does not answer the login"}
	case !r.linked(name, name):
		return finding{verdict: Unchecked, reason: "it does not deliver its own message"}
	}
	if lacking := r.unlinked(name, majority); len(lacking) > 0 {
		return finding{verdict: Outside, reason: describe(r, name, lacking)}
	}
	if lacking := r.unlinked(name, checked); len(lacking) > 0 && !slices.Contains(majority, name) {
		return finding{verdict: Split, reason: describe(r, name, lacking)}
	}
	return finding{verdict: Passes, witnessed: len(checked) > 1}
}

func (n *Judgement) update(f finding) {
	// A small round cannot tell whether the hub or the other node is outside, so the full round after it continues its count.
	if f.verdict != n.latest && (f.verdict != Outside || n.latest != Split || n.rounds > 1) {
		n.rounds = 0
	}
	n.latest, n.rounds = f.verdict, n.rounds+1
	switch {
	case f.certain, n.rounds >= verdictRounds, f.witnessed && !n.Heard:
		n.Verdict, n.Reason = f.verdict, f.reason
	case n.Verdict == Down, n.Verdict == Unchecked && f.verdict != Unchecked && !n.Heard:
		n.Verdict, n.Reason = Waiting, ""
	}
	switch n.Verdict {
	case Passes:
		n.Heard, n.Returned = true, false
	case Down:
		n.Heard, n.Returned = false, true
	}
}

// describe says which messages between a node and others are lost.
func describe(r *rounds, name string, others []string) string {
	format := "messages between it and %s are lost"
	switch {
	case !slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{name, other}] }):
		format = "messages from %s do not reach it"
	case !slices.ContainsFunc(others, func(other string) bool { return !r.heard[pair{other, name}] }):
		format = "its messages do not reach %s"
	}
	list := strings.Join(others[:min(len(others), maxNamed)], ", ")
	if len(others) > maxNamed {
		list += fmt.Sprintf(" and %d more", len(others)-maxNamed)
	}
	return fmt.Sprintf(format, list)
}
