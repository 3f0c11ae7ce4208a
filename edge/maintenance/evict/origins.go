package evict

import (
	"cmp"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// resultLifetime is how long a node counts as hung, or as one that hands over transient sessions, after the latest sign of that.
	resultLifetime = 10 * time.Second
	// probeInterval is the time between the first attempts with transient sessions, while none of them has a result.
	probeInterval = 500 * time.Millisecond
	// endingLifetime is how long no attempt is spent on a node that has ended a transient session. It may have another version afterwards.
	endingLifetime = time.Hour
)

// origin is what live moves have shown about the node that their clients leave.
type origin struct {
	silences *evidence

	// These are about transient sessions, which EMQX 6 ends at a takeover.
	endsSessions bool      // It has ended one, and has handed over none since.
	ended        time.Time // When it last did. It is zero if the node has been down since.
	handedOver   time.Time // When it last handed one over.
	probed       time.Time // When the latest attempt began that has no result yet.
}

func newOrigin() *origin { return &origin{silences: &evidence{fault: hangs}} }

// origins knows which nodes can hand their clients over.
type origins struct {
	endpoints map[intent.Place]intent.EndpointState
	nodes     map[string]*origin // By the name of the node, or else the address of the endpoint.
	learned   []string           // The nodes that were found to end transient sessions, until they are reported.
}

// update replaces the endpoints, and forgets the nodes that are long gone.
func (o *origins) update(endpoints []intent.EndpointState, now time.Time) {
	before := o.endpoints
	o.endpoints = make(map[intent.Place]intent.EndpointState, len(endpoints))
	listed := make(map[string]bool)
	for _, e := range endpoints {
		o.endpoints[e.Place] = e
		name := o.name(e.Place)
		listed[name] = true
		healthChanged := e.Failing != before[e.Place].Failing
		if node := o.nodes[name]; node != nil && healthChanged {
			node.ended = time.Time{} // It may come back with another version.
		}
	}
	maps.DeleteFunc(o.nodes, func(name string, n *origin) bool { return !listed[name] && !n.endedSessionLately(now) })
}

func (o *origins) name(p intent.Place) string { return cmp.Or(o.endpoints[p].Node, p.Address) }

// of returns what is known about the node of an endpoint. It adds the node if it is new.
func (o *origins) of(p intent.Place) *origin {
	name := o.name(p)
	if o.nodes[name] == nil {
		o.nodes[name] = newOrigin()
	}
	return o.nodes[name]
}

// obstacle returns why an endpoint cannot hand over any client, or "". Its health check does not matter, because a node that is full fails
// that and still serves its clients. A pause would not help the clients of a node that hangs, so they reconnect until the next trial.
func (o *origins) obstacle(p intent.Place, now time.Time) string {
	if v := o.of(p).silences.verdict(now); now.Before(v.nextTrial) {
		return v.reason
	}
	return ""
}

// learn notes what an attempt has shown about the client's old node: whether it responds, and whether it hands over transient sessions.
func (o *origins) learn(a *attempt, now time.Time) {
	node := o.of(a.from)
	wasProbe := a.transient && a.began.Equal(node.probed)
	if wasProbe {
		node.probed = time.Time{}
	}
	switch {
	case a.result.Outcome == served.Moved:
		node.silences.clear()
		if a.transient {
			node.noteHandedOver(now)
		}
	case a.result.Reason == served.OldNodeSilent && a.result.Outcome == served.Stayed: // It has responded in the end.
		node.silences.clear()
	case a.result.Reason == served.OldNodeSilent:
		node.silences.add(a.outcome(), now)
	case a.result.Reason == served.SessionEnded:
		if !node.endsSessions {
			o.learned = append(o.learned, o.name(a.from))
		}
		node.noteEnded(now)
	}
}

// noteHandedOver notes that a transient session has survived a takeover.
func (n *origin) noteHandedOver(now time.Time) {
	n.endsSessions = false
	n.ended = time.Time{}
	n.handedOver = now
}

// noteEnded notes that a takeover has ended a transient session.
func (n *origin) noteEnded(now time.Time) {
	n.endsSessions = true
	n.ended = now
	n.handedOver = time.Time{}
}

// endedSessionLately reports whether a node has ended a transient session within endingLifetime, and has not been down since.
func (n *origin) endedSessionLately(now time.Time) bool { return now.Sub(n.ended) < endingLifetime }

// awaitsProbe reports whether a transient session has to wait for the result of another, because the node has not lately shown that it hands
// them over. Each eviction needs its own proof, because the node may have been upgraded.
func (n *origin) awaitsProbe(evictionBegan, now time.Time) bool {
	provenInEviction := !n.handedOver.Before(evictionBegan)
	proofIsRecent := now.Sub(n.handedOver) < resultLifetime
	if provenInEviction && proofIsRecent {
		return false
	}
	return now.Sub(n.probed) < probeInterval
}

// Origin returns why no client of an endpoint can move live now, or "", and whether its node ends transient sessions at a takeover.
func (r *Reconciler) Origin(p intent.Place, now time.Time) (obstacle string, endsSessions bool) {
	return r.origins.obstacle(p, now), r.origins.of(p).endsSessions
}

// EndingNodes returns the nodes that end transient sessions at a takeover, for the next process.
func (r *Reconciler) EndingNodes() map[string]time.Time {
	ending := make(map[string]time.Time)
	for name, n := range r.origins.nodes {
		if n.endsSessions {
			ending[name] = n.ended
		}
	}
	return ending
}

// RestoreEndingNodes takes the result of [Reconciler.EndingNodes] from the previous process.
func (r *Reconciler) RestoreEndingNodes(ending map[string]time.Time) {
	for name, at := range ending {
		r.origins.nodes[name] = newOrigin()
		r.origins.nodes[name].noteEnded(at)
	}
}

// NewEndingNodes returns the nodes that have been found to end transient sessions since the previous call.
func (r *Reconciler) NewEndingNodes() (names []string) {
	names = r.origins.learned
	r.origins.learned = nil
	return names
}
