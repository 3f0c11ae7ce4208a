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
	// Offers reports whether one particular endpoint is up and not draining. name is its node's name, or else its own name or address.
	Offers(intent.Place) (name string, offered bool)
	// SharesSessions reports whether the configuration expects the endpoints of an upstream to find each other's sessions.
	SharesSessions(upstream string) bool
	// KeepsSessions reports whether an endpoint keeps sessions at all, so that its clients can lose any. It finds out by test logins, so
	// call it only after a session was missing. Until the result is known, keeps is true.
	KeepsSessions(intent.Place) (keeps, known bool)
	// Surplus returns by how many connections the endpoints of an upstream exceed their fair share. With applyThreshold, it lists only
	// those that exceed it by more than the configuration allows. If the shares cannot be judged now, waitsFor says why.
	Surplus(upstream string, applyThreshold bool) (surplus map[string]int, waitsFor string)
}

// Conditions are the circumstances under which clients would be evicted.
type Conditions struct {
	// Upgrading is set while connections pass from one process to another. Neither sees all of them then.
	Upgrading bool
	// Arriving is set while the previous process may still hand over connections, which it has routed by its own shares.
	Arriving bool
	// Shortage says what keeps the process from accepting connections. It is empty if there is nothing.
	Shortage string
	// Emptied are the upstreams in which the operator has knowingly drained every endpoint that exists.
	Emptied []string
	// Endpoints are the endpoints of the desired state.
	Endpoints []intent.EndpointState
	// Routes is a version counter. It changes whenever a client's destination may have changed.
	Routes uint64
}

// guard prevents evicting clients that could not connect again. It returns why the clients of a goal must not be sent to an upstream now,
// or "" if they may. If the reason is an open circuit breaker, it also returns the breaker.
//
// With an empty destination, it checks only whether this process could accept the clients again. Clients that no route accepts also have
// an empty destination.
func (r *Reconciler) guard(g *Goal, destination string) (why string, openBreaker *breaker) {
	emptiedOnPurpose := g.ByHand && slices.Contains(r.conditions.Emptied, destination)
	switch {
	case g.unconditional(), emptiedOnPurpose:
		return "", nil
	case r.conditions.Upgrading:
		return "an upgrade is running", nil
	case r.conditions.Shortage != "":
		return r.conditions.Shortage, nil
	case destination == "": // There is no upstream to wait for.
		return "", nil
	case !r.dataPath.Takes(destination):
		return "no endpoint of " + destination + " can take the clients", nil
	}
	if logins := r.tracker.breakerOf(refusedLoginsFault, destination); logins.isOpen(r.clock) {
		return destination + " refuses most of the moved clients", logins
	}
	return "", nil
}

func (r *Reconciler) guardAllows(g *Goal, destination string) bool {
	why, _ := r.guard(g, destination)
	return why == ""
}

// guardQueue returns why an eviction's queue of clients for one upstream has to pause, or "". It adds two reasons to those of guard: the
// clients lose their sessions, or their live moves fail.
func (r *Reconciler) guardQueue(e *eviction, destination string) (why string, openBreaker *breaker) {
	if why, openBreaker = r.guard(&e.goal, destination); why != "" {
		return why, openBreaker
	}
	if s := e.monitorFor(destination); s != nil && e.sessionLossReason != "" {
		return e.sessionLossReason, s.breaker
	}
	// A node that is about to stop cannot keep its clients anyway.
	couldMoveLater := r.movesLive(e, destination) && r.dataPath.Takes(destination) && !e.goal.hasDeadline()
	if !couldMoveLater {
		return "", nil
	}
	moves := r.tracker.breakerOf(failedMovesFault, destination)
	if reason := moves.whyOpen(r.clock); reason != "" {
		return "no client can move live, because " + explain(reason), moves
	}
	return "", nil
}
