package maintenance

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// reporter builds this edge's [Report] for `mqedge drain --wait`: how many connections remain, and whether the evicted clients have
// reconnected with their sessions. The command may have been given on any edge. It is not safe for concurrent use.
type reporter struct {
	path         evict.DataPath
	process      func() Process
	tracker      *evict.Tracker
	peerArrivals *arrivalReader
	runID        uint32 // See [Report].Run.
}

// commandRecord says whether a drain command has reached this edge's store, and whether a later command has ended the drain.
type commandRecord struct{ known, ended bool }

// report returns the report of this edge. It is complete only if the command is in force here, and no connection or lost session can have been
// overlooked.
func (rp *reporter) report(command intent.Command, s *snapshot, record commandRecord, now time.Time) Report {
	inTarget := s.state.Drains.Means(command.Target) // It reports whether an endpoint, given as a Subject, belongs to the target.

	r := Report{State: Complete, Run: rp.runID, NoticesLosses: true}
	r.addEndpoints(s, command)
	r.addPauses(s, inTarget)
	checking := rp.addEvictedClients(&r, s, inTarget, now)

	obeysOtherEdges := s.view.Shared
	ignoresCommand := !command.Local && !obeysOtherEdges
	switch {
	case !record.known || ignoresCommand:
		r.State = Unaware
	case record.ended:
		r.State = Enabled
	case r.State != Complete: // Keep the state from addEndpoints, which has found an endpoint that is not drained.
	case s.process.mayLackConnections() || rp.process().Upgrading: // An upgrade may have begun since the snapshot.
		r.State = Upgrading
	case checking:
		r.State = Checking
	}
	return r
}

// addEndpoints adds the connections at the endpoints of a command. An endpoint that is not drained changes the state: to [Enabled] if a
// later command has enabled it, and otherwise to [Unaware]. Enabled wins.
func (r *Report) addEndpoints(s *snapshot, command intent.Command) {
	drains := s.state.Drains
	for _, e := range s.state.Of(command.Target) {
		if drains.ForAnother(command, e.Subject()) { // For example, e has only inherited the drained endpoint's address.
			continue
		}
		r.Connections += e.Connections
		if e.Drain != nil {
			continue
		}
		if drains.EnabledAfter(e.Subject(), command.Stamp) {
			r.State = Enabled
		} else if r.State != Enabled {
			r.State = Unaware // The endpoint's record is still on its way.
		}
	}
	if e, found := findInOtherUpstream(s, command.Target); found {
		r.Connections += e.Connections
		// Paused is how the operator learns why the wait cannot end. The text is shown on a different edge, so it calls this one "another edge".
		r.Paused = "another edge has " + e.Address + " in the upstream " + e.Upstream + ", which is not drained; use --host"
	}
}

// findInOtherUpstream handles a target whose upstream this edge does not have. It looks for connections to the same address in another
// upstream. The command does not drain them, but they are on the same node.
func findInOtherUpstream(s *snapshot, t intent.Target) (intent.EndpointState, bool) {
	inUnknownUpstream := t.Endpoint != "" && s.view.Upstream(t.Upstream) == nil
	if !inUnknownUpstream {
		return intent.EndpointState{}, false
	}
	for _, e := range s.state.Endpoints {
		hasClientsAtAddress := e.Address == t.Endpoint && e.Connections > 0
		if !hasClientsAtAddress {
			continue
		}
		inTarget := s.state.Drains.Means(t) // The target may match under a former name of e's upstream.
		if !inTarget(e.Subject()) {
			return e, true
		}
	}
	return intent.EndpointState{}, false
}

// addPauses adds why the manual drains of the target's endpoints are paused or delayed. The first reason of each kind is kept.
func (r *Report) addPauses(s *snapshot, inTarget func(intent.Subject) bool) {
	for _, eviction := range s.evictions {
		if !eviction.ByHand || !inTarget(s.endpointAt(eviction.Place).Subject()) {
			continue
		}
		r.Paused = cmp.Or(r.Paused, eviction.Paused)
		r.Remedy = cmp.Or(r.Remedy, s.remedies[eviction.ID])
		r.WaitsFor = cmp.Or(r.WaitsFor, eviction.WaitsFor)
		r.Losing = r.Losing || eviction.Losing
	}
}

// addEvictedClients adds what has become of the clients that were evicted from the target's endpoints.
// checking is true while the counts may be wrong: this edge has yet to read which clients have reconnected through other edges, or is still
// testing whether an endpoint keeps sessions.
func (rp *reporter) addEvictedClients(r *Report, s *snapshot, inTarget func(intent.Subject) bool, now time.Time) (checking bool) {
	for _, count := range rp.tracker.Counts() {
		if !inTarget(count.Subject()) {
			continue
		}
		if count.Results != nil {
			r.Evicted.addAll(count.Results.Moved, count.Results.Fallbacks)
		}
		r.Opaque += count.Opaque // Unparsed connections, which may have had a session.
		r.Closed += count.Closed
		r.Stopped = r.Stopped || !count.Stopped.IsZero()
		notReconnected := count.Away
		allEndpointsDrained := slices.Contains(s.state.Emptied, count.Upstream)
		if allEndpointsDrained { // The clients cannot reconnect, so nobody waits for them.
			r.Stranded += notReconnected
		} else {
			r.Away += notReconnected
		}
		checking = checking || rp.peerArrivals.lacksArrivals(count, allEndpointsDrained, now)

		hasLost, known := rp.hasLostSessions(count)
		if hasLost {
			r.Lost = addCounts(r.Lost, count.Lost)
			r.Late = addCounts(r.Late, count.Late)          // These reconnected after their old node had stopped.
			r.Away += total(count.Lost) + total(count.Late) // Away counts every session that was not resumed.
		}
		checking = checking || !known
	}
	return checking
}

// hasLostSessions reports whether an endpoint's clients have reconnected without sessions that should have survived. A session should
// survive if the configuration expects the upstream's endpoints to find each other's sessions, and the endpoint keeps sessions at all.
// known is false while the latter is being tested.
func (rp *reporter) hasLostSessions(count evict.Count) (hasLost, known bool) {
	if len(count.Lost)+len(count.Late) == 0 || !rp.path.SharesSessions(count.Upstream) {
		return false, true
	}
	keeps, known := rp.path.KeepsSessions(count.Place)
	return known && keeps, known
}
