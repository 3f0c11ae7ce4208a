package maintenance

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// reporter says what this edge has left to do for a drain command, whichever edge waits for it. It is not safe for concurrent use.
type reporter struct {
	path      evict.DataPath
	process   func() Process
	tracker   *evict.Tracker
	elsewhere *arrivalReader
	run       uint32 // See [Report].
}

// commandRecord is what the store says about a drain command. See [intent.Book.Knows].
type commandRecord struct{ known, ended bool }

// report returns the report of this edge. It is complete only if the command is in force here, and no connection or lost session can have been
// overlooked.
func (rp *reporter) report(command intent.Command, s *snapshot, record commandRecord, now time.Time) Report {
	means := s.state.Drains.Means(command.Target)

	r := Report{State: Complete, Run: rp.run, NoticesLosses: true}
	r.addEndpoints(s, command)
	r.addPauses(s, means)
	checking := rp.addEvictedClients(&r, s, means, now)

	ignoresCommand := !command.Local && !s.view.Shared
	switch {
	case !record.known || ignoresCommand:
		r.State = Unaware
	case record.ended:
		r.State = Enabled
	case r.State != Complete: // One of the endpoints is not drained, and that state stays.
	case s.process.mayLackConnections() || rp.process().Upgrading: // An upgrade may have begun since the step.
		r.State = Upgrading
	case checking:
		r.State = Checking
	}
	return r
}

// addEndpoints adds the connections at the endpoints of a command. If one of them is not drained, the state becomes [Enabled] if a later command has
// enabled any, and [Unaware] otherwise.
func (r *Report) addEndpoints(s *snapshot, command intent.Command) {
	drains := s.state.Drains
	for _, e := range s.state.Of(command.Target) {
		if drains.ForAnother(command, e.Subject()) {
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
	if e, found := underAnotherName(s, command.Target); found {
		r.Connections += e.Connections
		r.Paused = "another edge has " + e.Address + " in the upstream " + e.Upstream + ", which is not drained; use --host"
	}
}

// underAnotherName finds connections to the endpoint of a target on an edge that does not know its upstream. They are not drained, but they are on the node.
func underAnotherName(s *snapshot, t intent.Target) (intent.EndpointState, bool) {
	inUnknownUpstream := t.Endpoint != "" && s.view.Upstream(t.Upstream) == nil
	if !inUnknownUpstream {
		return intent.EndpointState{}, false
	}
	for _, e := range s.state.Endpoints {
		hasClientsAtAddress := e.Address == t.Endpoint && e.Connections > 0
		if hasClientsAtAddress && !s.state.Drains.Means(t)(e.Subject()) {
			return e, true
		}
	}
	return intent.EndpointState{}, false
}

// addPauses adds why the manual drains of the endpoints that a command means are paused or late. The first reason of each kind is kept.
func (r *Report) addPauses(s *snapshot, means func(intent.Subject) bool) {
	for _, eviction := range s.evictions {
		if !eviction.ByHand || !means(s.endpointAt(eviction.Place).Subject()) {
			continue
		}
		r.Paused = cmp.Or(r.Paused, eviction.Paused)
		r.Remedy = cmp.Or(r.Remedy, s.remedies[eviction.ID])
		r.WaitsFor = cmp.Or(r.WaitsFor, eviction.WaitsFor)
		r.Losing = r.Losing || eviction.Losing
	}
}

// addEvictedClients adds what has become of the clients that have left the endpoints which a command means. Checking reports whether that is still
// uncertain, because the logs of other edges or the test of an endpoint are outstanding.
func (rp *reporter) addEvictedClients(r *Report, s *snapshot, means func(intent.Subject) bool, now time.Time) (checking bool) {
	for _, count := range rp.tracker.Counts() {
		if !means(count.Subject()) {
			continue
		}
		if count.Results != nil {
			r.Evicted.addAll(count.Results.Moved, count.Results.Fallbacks)
		}
		r.Opaque += count.Opaque
		r.Closed += count.Closed
		r.Stopped = r.Stopped || !count.Stopped.IsZero()
		stranded := slices.Contains(s.state.Emptied, count.Upstream)
		if stranded {
			r.Stranded += count.Away
		} else {
			r.Away += count.Away
		}
		checking = checking || rp.elsewhere.lacksArrivals(count, stranded, now)

		missingSessionsCount, known := rp.countsMissingSessions(count)
		if missingSessionsCount {
			r.Lost = addCounts(r.Lost, count.Lost)
			r.Late = addCounts(r.Late, count.Late)
			r.Away += total(count.Lost) + total(count.Late)
		}
		checking = checking || !known
	}
	return checking
}

// countsMissingSessions reports whether an endpoint has clients that have returned without their session, and that count against its drain.
// They count only if the upstream is to share sessions and the endpoint keeps sessions at all. Known is false while the endpoint is being tested.
func (rp *reporter) countsMissingSessions(count evict.Count) (counts, known bool) {
	if len(count.Lost)+len(count.Late) == 0 || !rp.path.SharesSessions(count.Upstream) {
		return false, true
	}
	keeps, known := rp.path.KeepsSessions(count.Place)
	return known && keeps, known
}
