package evict

import (
	"iter"
	"slices"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// DataPath is what the reconciler needs of the listeners and pools.
type DataPath interface {
	// Conns returns the connections of all listeners, including removed ones.
	Conns() iter.Seq[served.Conn]
	// Takes reports whether an upstream has an endpoint that works and would accept another client.
	Takes(upstream string) bool
	// MovesLive reports whether an upstream is configured to move its clients live.
	MovesLive(upstream string) bool
	// Offers reports whether an endpoint of an upstream works and gets new clients. It also returns its node, or else its name or address.
	Offers(intent.Place) (name string, offered bool)
	// SharesSessions reports whether the configuration expects the endpoints of an upstream to find each other's sessions.
	SharesSessions(upstream string) bool
	// KeepsSessions reports whether an endpoint keeps sessions at all, so that its clients can lose any. That takes logins and some time, so it is
	// to be called only after a session was missing. Until the result is known, keeps is true.
	KeepsSessions(intent.Place) (keeps, known bool)
	// Surplus returns by how many connections the endpoints of an upstream exceed their fair share. With threshold, it lists only those that exceed it by
	// more than the configuration allows. If the shares cannot be judged now, waitsFor says why.
	Surplus(upstream string, threshold bool) (surplus map[string]int, waitsFor string)
}

// Conditions are the circumstances under which clients would be evicted.
type Conditions struct {
	// Upgrading is set while connections pass from one process to another. Neither sees all of them then.
	Upgrading bool
	// Shortage says what keeps the process from accepting connections. It is empty if there is nothing.
	Shortage string
	// Emptied are the upstreams in which the operator has knowingly drained every endpoint that exists.
	Emptied []string
	// Endpoints are the endpoints of the desired state.
	Endpoints []intent.EndpointState
	// Routes changes whenever a client may have got another destination.
	Routes uint64
}

// guard returns why the clients of a goal must not be sent to an upstream now, or "" if they may. Without a destination, it checks only
// whether this process could accept them again. If the reason is a fault, it also returns its breaker.
func (r *Reconciler) guard(g *Goal, destination string) (why string, cause *breaker) {
	emptiedOnPurpose := g.ByHand && slices.Contains(r.conditions.Emptied, destination)
	switch {
	case g.unconditional(), emptiedOnPurpose:
		return "", nil
	case r.conditions.Upgrading:
		return "an upgrade is running", nil
	case r.conditions.Shortage != "":
		return r.conditions.Shortage, nil
	case destination == "": // The configuration refuses these clients, so there is nothing to wait for.
		return "", nil
	case !r.path.Takes(destination):
		return "no endpoint of " + destination + " can take the clients", nil
	}
	if logins := r.tracker.breakerOf(refusesLogins, destination); logins.isOpen(r.clock) {
		return destination + " refuses most of the moved clients", logins
	}
	return "", nil
}

// permits reports whether [Reconciler.guard] has no objection.
func (r *Reconciler) permits(g *Goal, destination string) bool {
	why, _ := r.guard(g, destination)
	return why == ""
}

// guardLane returns why the lane of an eviction to an upstream has to pause, or "". If that is a fault, it also returns its breaker.
func (r *Reconciler) guardLane(e *eviction, destination string) (why string, cause *breaker) {
	if why, cause = r.guard(&e.goal, destination); why != "" {
		return why, cause
	}
	if s := e.sampleFor(destination); s != nil && e.losing != "" {
		return e.losing, s.breaker
	}
	// A node that is about to stop cannot keep its clients anyway.
	couldMoveLater := r.movesLive(e, destination) && r.path.Takes(destination) && !e.goal.hasDeadline()
	if !couldMoveLater {
		return "", nil
	}
	moves := r.tracker.breakerOf(failsMoves, destination)
	if reason := moves.whyOpen(r.clock); reason != "" {
		return "no client can move live, because " + explain(reason), moves
	}
	return "", nil
}
