package evict

import (
	"cmp"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// origin is what live moves have shown about a node that clients leave. A live move needs the cooperation of that node: it must respond,
// and it must let the new node take the session over.
type origin struct {
	timeouts  takeoverTimeouts
	transient transientSupport
}

// origins keeps an [origin] for each node. All endpoints of a node share it, because they belong to one EMQX process. Only the reconciler
// uses it, so it has no lock.
type origins struct {
	endpoints  map[intent.Place]intent.EndpointState
	nodes      map[string]*origin // The keys come from nodeName.
	unreported []string           // The nodes that [Reconciler.NewEndingNodes] has yet to return.
}

// update replaces the endpoints, and forgets the nodes that no longer have any. A node that has lately ended a transient session is kept,
// so that no further client has to show that if the node is listed again.
func (o *origins) update(endpoints []intent.EndpointState, now time.Time) {
	before := o.endpoints
	o.endpoints = make(map[intent.Place]intent.EndpointState, len(endpoints))
	listed := make(map[string]bool)
	for _, e := range endpoints {
		o.endpoints[e.Place] = e
		name := o.nodeName(e.Place)
		listed[name] = true
		healthChanged := e.Failing != before[e.Place].Failing
		if node := o.nodes[name]; node != nil && healthChanged {
			node.transient.notePossibleRestart()
		}
	}
	maps.DeleteFunc(o.nodes, func(name string, n *origin) bool { return !listed[name] && !n.transient.endedLately(now) })
}

// nodeName returns the name of an endpoint's node, or the endpoint's address if the node is unknown.
func (o *origins) nodeName(p intent.Place) string { return cmp.Or(o.endpoints[p].Node, p.Address) }

// of returns what is known about the node of an endpoint. It adds the node if it is new.
func (o *origins) of(p intent.Place) *origin {
	name := o.nodeName(p)
	if o.nodes[name] == nil {
		o.nodes[name] = new(origin)
	}
	return o.nodes[name]
}

// obstacle returns why no client of an endpoint can move live, or "". Its clients then reconnect, because a pause would only keep them on
// a hung node. The endpoint's health check does not matter, because a node that is full fails the check and still serves its clients.
func (o *origins) obstacle(p intent.Place, now time.Time) string {
	if o.of(p).timeouts.isHung(now) {
		return served.OldNodeSilent
	}
	return ""
}

// record notes what a finished live move has shown about the client's old node.
func (o *origins) record(a *attempt, now time.Time) {
	node := o.of(a.from)
	knownToEndSessions := node.transient.endsSessions
	node.timeouts.record(a, now)
	node.transient.record(a, now)
	if node.transient.endsSessions && !knownToEndSessions {
		o.unreported = append(o.unreported, o.nodeName(a.from))
	}
}

// Origin returns why no client of an endpoint can move live now, or "", and whether its node ends transient sessions at a takeover.
func (r *Reconciler) Origin(p intent.Place, now time.Time) (obstacle string, endsSessions bool) {
	return r.origins.obstacle(p, now), r.origins.of(p).transient.endsSessions
}

// EndingNodes returns the nodes that end transient sessions at a takeover, for the next process. The value is when the node last did so,
// or zero if it may have restarted since.
func (r *Reconciler) EndingNodes() map[string]time.Time {
	ending := make(map[string]time.Time)
	for name, n := range r.origins.nodes {
		if n.transient.endsSessions {
			ending[name] = n.transient.lastEnded
		}
	}
	return ending
}

// RestoreEndingNodes takes the result of [Reconciler.EndingNodes] from the previous process.
func (r *Reconciler) RestoreEndingNodes(ending map[string]time.Time) {
	for name, at := range ending {
		r.origins.nodes[name] = &origin{transient: transientSupport{endsSessions: true, lastEnded: at}}
	}
}

// NewEndingNodes returns the nodes that have been found to end transient sessions since the previous call.
func (r *Reconciler) NewEndingNodes() (names []string) {
	names = r.origins.unreported
	r.origins.unreported = nil
	return names
}

// hungFor is how long a node counts as hung after its latest timeout. Then live moves are tried again, because only they can show that the
// node has recovered.
const hungFor = 10 * time.Second

// takeoverTimeouts detects a hung node. It holds the live moves that have timed out waiting for the node since it last responded to one.
type takeoverTimeouts struct {
	moves  []outcome
	latest time.Time // When the latest of them timed out.
}

// record adds a live move that has timed out, and forgets all timeouts if the node has responded. A client stays connected after a timeout
// only if the node has responded in the end. Other results say nothing about the node.
func (t *takeoverTimeouts) record(a *attempt, now time.Time) {
	timedOut := a.result.Reason == served.OldNodeSilent
	respondedLate := timedOut && a.result.Outcome == served.Stayed
	if a.result.Outcome == served.Moved || respondedLate {
		t.moves = nil
	} else if timedOut {
		t.moves = appendOutcome(t.moves, a.outcome())
		t.latest = now
	}
}

// isHung reports whether enough clients have timed out in a row, the latest of them within hungFor. The timeouts themselves do not expire,
// so after that time a single further one makes the node count as hung again.
func (t *takeoverTimeouts) isHung(now time.Time) bool {
	return len(t.moves) >= minMisses && now.Sub(t.latest) < hungFor
}

const (
	// survivalMemory is how long transient sessions move without further trials after one has survived a takeover.
	survivalMemory = 10 * time.Second
	// endingMemory is how long no transient session moves live after a takeover has ended one. The node may have another version by then.
	endingMemory = time.Hour
	// maxTrialWait is how long transient sessions wait for the result of a trial, so that one stuck client does not hold up the others.
	maxTrialWait = 500 * time.Millisecond
)

// transientSupport tracks whether the transient sessions of a node, which are those with expiry 0, survive a takeover. EMQX 6 ends them,
// and their clients then have to reconnect after all. Only a live move shows what a node does, so one client goes first, as a trial.
type transientSupport struct {
	endsSessions bool      // The node has ended a transient session, and none has survived since.
	lastEnded    time.Time // When it last ended one. It is zero if one has survived since, or if the node may have restarted.
	lastSurvived time.Time // When one last survived. It is zero if the node has ended one since.
	trialBegan   time.Time // When the latest live move of a transient session began. It is zero once that move has finished.
}

// beginTrial notes that the live move of a transient session begins.
func (s *transientSupport) beginTrial(now time.Time) { s.trialBegan = now }

// record notes the result of a live move. The latest session that has survived or ended overrides all earlier ones.
func (s *transientSupport) record(a *attempt, now time.Time) {
	wasTrial := a.transient && a.began.Equal(s.trialBegan)
	if wasTrial {
		s.trialBegan = time.Time{}
	}
	switch moved := a.result.Outcome == served.Moved; {
	case moved && a.transient:
		s.endsSessions = false
		s.lastEnded = time.Time{}
		s.lastSurvived = now
	case !moved && a.result.Reason == served.SessionEnded:
		s.endsSessions = true
		s.lastEnded = now
		s.lastSurvived = time.Time{}
	}
}

// notePossibleRestart allows a new trial, because the node may come back with another version. endsSessions stays set, so that a dry run
// promises no live moves before one has succeeded.
func (s *transientSupport) notePossibleRestart() { s.lastEnded = time.Time{} }

// endedLately reports whether the node has ended a transient session so recently that another attempt would be wasted.
func (s *transientSupport) endedLately(now time.Time) bool {
	return now.Sub(s.lastEnded) < endingMemory
}

// awaitsTrial reports whether a transient session has to wait for the result of a trial. It need not if another has just survived. That
// must have happened during the same eviction, because the node may have been upgraded since the previous one.
func (s *transientSupport) awaitsTrial(evictionBegan, now time.Time) bool {
	survivedInEviction := !s.lastSurvived.Before(evictionBegan)
	survivedLately := now.Sub(s.lastSurvived) < survivalMemory
	if survivedInEviction && survivedLately {
		return false
	}
	return now.Sub(s.trialBegan) < maxTrialWait
}
