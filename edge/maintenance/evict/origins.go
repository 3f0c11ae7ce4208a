package evict

import (
	"cmp"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// origin is what live moves have shown about a node that clients leave. A live move needs the cooperation of that node: it must respond,
// and it must let the new node take the session over. EMQX 6 instead ends a transient session, which is one with expiry 0.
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

// update replaces the endpoints, and forgets the nodes that no longer have any. A node that has ended a transient session is kept until
// endsSessionsTTL has passed, so the finding still applies if the node is listed again. Any change in the health of an endpoint counts as a
// possible restart of its node.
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

// obstacle returns why no client of an endpoint can move live, or "". The only such reason is a hung node. Its clients reconnect, because
// pausing the eviction would only keep them there. The endpoint's health check does not matter, because a node that is full fails the check
// and still serves its clients.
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
	return r.oldNodes.obstacle(p, now), r.oldNodes.of(p).transient.endsSessions
}

// EndingNodes returns the nodes that end transient sessions at a takeover, for the next process. The value is when the node last did so,
// or zero if it may have restarted since.
func (r *Reconciler) EndingNodes() map[string]time.Time {
	ending := make(map[string]time.Time)
	for name, n := range r.oldNodes.nodes {
		if n.transient.endsSessions {
			ending[name] = n.transient.lastEnded
		}
	}
	return ending
}

// RestoreEndingNodes takes the result of [Reconciler.EndingNodes] from the previous process.
func (r *Reconciler) RestoreEndingNodes(ending map[string]time.Time) {
	for name, at := range ending {
		r.oldNodes.nodes[name] = &origin{transient: transientSupport{endsSessions: true, lastEnded: at}}
	}
}

// NewEndingNodes returns the nodes that have been found to end transient sessions since the previous call.
func (r *Reconciler) NewEndingNodes() (names []string) {
	names = r.oldNodes.unreported
	r.oldNodes.unreported = nil
	return names
}
