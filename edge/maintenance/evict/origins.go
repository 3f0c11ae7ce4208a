package evict

import (
	"cmp"
	"maps"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxSilences is how many live moves in a row a node may leave without any response before it counts as hung. One says little, because EMQX has a
	// process for each client.
	maxSilences = 3
	// resultLifetime is how long a node counts as hung, or as one that hands over transient sessions, after the latest sign of that.
	resultLifetime = 10 * time.Second
	// probeInterval is the time between the first attempts with transient sessions, while none of them has a result.
	probeInterval = 500 * time.Millisecond
	// endingLifetime is how long no attempt is spent on a node that has ended a transient session. It may have another version afterwards.
	endingLifetime = time.Hour
)

// origin is what live moves have shown about the node that their clients leave.
type origin struct {
	silences int
	silent   time.Time // The latest of them.

	// These are about transient sessions, which EMQX 6 ends at a takeover.
	endsSessions bool
	ended        time.Time // When it last did. It is zero if the node has been down since.
	handedOver   time.Time
	probed       time.Time // When the latest attempt began that has no result yet.
}

// origins knows which nodes can hand their clients over.
type origins struct {
	endpoints map[intent.Place]intent.EndpointState
	nodes     map[string]*origin // By the name of the node, or else the address of the endpoint.
	learned   []string           // The nodes that were found to end transient sessions, until they are reported.
}

// update replaces the endpoints, and forgets the nodes that are long gone.
func (o *origins) update(endpoints []intent.EndpointState, now time.Time) {
	o.endpoints = make(map[intent.Place]intent.EndpointState, len(endpoints))
	listed := make(map[string]bool)
	for _, e := range endpoints {
		o.endpoints[e.Place] = e
		name := o.name(e.Place)
		if listed[name] = true; e.Failing && o.nodes[name] != nil {
			o.nodes[name].ended = time.Time{}
		}
	}
	maps.DeleteFunc(o.nodes, func(name string, n *origin) bool { return !listed[name] && now.Sub(n.ended) >= endingLifetime })
}

func (o *origins) name(p intent.Place) string { return cmp.Or(o.endpoints[p].Node, p.Address) }

func (o *origins) of(p intent.Place) *origin {
	name := o.name(p)
	if o.nodes[name] == nil {
		o.nodes[name] = &origin{}
	}
	return o.nodes[name]
}

// obstacle returns why an endpoint cannot hand over any client, or "".
func (o *origins) obstacle(p intent.Place, now time.Time) string {
	switch n := o.of(p); {
	case o.endpoints[p].Failing:
		return reason.EndpointDown
	case n.silences >= maxSilences && now.Sub(n.silent) < resultLifetime:
		return served.OldNodeSilent
	}
	return ""
}

// learn takes the result of an attempt.
func (o *origins) learn(a *attempt, now time.Time) {
	n := o.of(a.from)
	if a.transient && a.began.Equal(n.probed) {
		n.probed = time.Time{}
	}
	switch {
	case a.result.Outcome == served.Moved:
		if n.silences = 0; a.transient {
			n.endsSessions, n.ended, n.handedOver = false, time.Time{}, now
		}
	case a.result.Reason == served.OldNodeSilent && a.result.Outcome == served.Stayed: // It has responded in the end.
		n.silences = 0
	case a.result.Reason == served.OldNodeSilent:
		n.silences, n.silent = n.silences+1, now
	case a.result.Reason == served.SessionEnded:
		if !n.endsSessions {
			o.learned = append(o.learned, o.name(a.from))
		}
		n.endsSessions, n.ended, n.handedOver = true, now, time.Time{}
	}
}

// awaitsProbe reports whether a transient session has to wait for the result of another. Each eviction asks anew, because the node may have
// been upgraded.
func (n *origin) awaitsProbe(began, now time.Time) bool {
	proven := !n.handedOver.Before(began) && now.Sub(n.handedOver) < resultLifetime
	return !proven && now.Sub(n.probed) < probeInterval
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
		r.origins.nodes[name] = &origin{endsSessions: true, ended: at}
	}
}

// NewEndingNodes returns the nodes that have been found to end transient sessions since the previous call.
func (r *Reconciler) NewEndingNodes() (names []string) {
	names, r.origins.learned = r.origins.learned, nil
	return names
}
