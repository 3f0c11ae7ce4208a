package intent

import (
	"cmp"
	"errors"
	"slices"
)

// State is what the intents (operators' commands and discovery's withdrawals) demand of an edge. It is immutable.
type State struct {
	Drains *Drains
	// Endpoints are those that the edge knows now, in the order of the [View], followed by drained ones that are Gone.
	Endpoints []EndpointState
	// Emptied are the upstreams in which the operator has knowingly drained every endpoint that exists.
	Emptied []string

	Shares map[Route]Share // The manually set shares that replace those in the file.
	// A manual share ends for good when a reload changes the route's percentage. DroppedShares lists, for the log, the routes whose
	// gossiped share has ended although the file has the overridden percentage, as after a rollback.
	DroppedShares []Route
	Reroutes      []Reroute
	Rebalances    []Rebalance
	Bans          Bans
	Kicks         []Kick
	// RenamedListeners has the current names of listeners, by their former ones.
	RenamedListeners map[string]string

	upstreams []string
}

// EndpointState is an endpoint with the reasons for its clients to leave.
type EndpointState struct {
	Place
	Name, Node  string
	Pod         string // As in [Endpoint].
	Connections int
	Absent      bool // It is not in its pool, but has connections or may return.
	Removed     bool // Its upstream is not in the configuration any more.
	Gone        bool // No source has it, and it has no connections.

	Drain       *Drain // Nil unless it is drained by hand.
	Withdrawn   bool   // Discovery reports that it is going away.
	Down        bool   // It fails a check, and its clients are to leave.
	Failing     bool   // It fails a check, even if its clients may stay.
	Outside     bool   // Its node is outside its cluster.
	Unreachable bool   // A delivery check cannot connect to its node.

	notBroker bool // From [Upstream].OtherService.
}

// Subject returns the endpoint's identity.
func (e EndpointState) Subject() Subject { return Subject{e.Place, e.Name, e.Node} }

// SeemsStopped reports whether the endpoint has no connections, and a check or discovery has found it out of operation.
func (e EndpointState) SeemsStopped() bool {
	return e.Connections == 0 && (e.Failing || e.Unreachable || e.Absent || e.Gone)
}

// isCurrent reports whether the endpoint is still in the view, and in an upstream of the current configuration.
func (e EndpointState) isCurrent() bool { return !e.Gone && !e.Removed }

// drainedAsLast reports whether the endpoint's drain command knowingly emptied its upstream. Any other drain is Guarded: it pauses while
// clients have nowhere to go.
func (e EndpointState) drainedAsLast() bool { return e.Drain != nil && !e.Drain.record.Guarded }

// Desired derives the state from the stored commands. It writes nothing.
func (b *Book) Desired() State {
	s := State{Drains: b.drains(), Bans: b.bans(), Kicks: b.kicks()}
	withdrawals := b.withdrawals()
	for _, u := range b.View.Upstreams {
		s.upstreams = append(s.upstreams, u.Name)
		for _, e := range u.Endpoints {
			s.Endpoints = append(s.Endpoints, stateOf(u, e, s.Drains, withdrawals))
		}
	}
	s.Endpoints = append(s.Endpoints, s.Drains.goneEndpoints(&b.View)...)
	s.Emptied = s.emptied(EndpointState.drainedAsLast)
	s.Shares = b.shares(s.Drains.formerNames)
	s.DroppedShares = b.droppedShares(s.Drains.formerNames)
	s.RenamedListeners = b.formerNames(kindListener).currentByFormer()
	s.Reroutes = b.reroutes(s.Drains.formerNames, s.RenamedListeners)
	s.Rebalances = b.rebalances()
	return s
}

// stateOf returns an endpoint of the view with the reasons for its clients to leave. A recorded withdrawal counts only while no source
// offers the endpoint.
func stateOf(u Upstream, e Endpoint, drains *Drains, withdrawals []Place) EndpointState {
	place := Place{u.Name, e.Address}
	state := EndpointState{
		Place:       place,
		Name:        e.Name,
		Node:        e.Node,
		Pod:         e.Pod,
		Connections: e.Connections,
		Absent:      e.Absent,
		Removed:     u.Removed,
		Withdrawn:   !e.isOfferedBySource() && slices.Contains(withdrawals, place),
		Down:        e.Down,
		Failing:     e.Failing,
		Outside:     e.Outside,
		Unreachable: e.Unreachable,

		notBroker: u.OtherService,
	}
	if drain, found := drains.Of(state.Subject()); found {
		state.Drain = &drain
	}
	return state
}

// EmptiedBy returns the upstreams that have no endpoint left once a target is drained.
func (s *State) EmptiedBy(t Target) []string {
	isTargeted := s.Drains.Means(t)
	return s.emptied(func(e EndpointState) bool { return isTargeted(e.Subject()) })
}

// KnowinglyEmptiedBy returns those upstreams of [State.EmptiedBy] whose clients the operator has agreed to leave without an endpoint,
// now or with an earlier command. Repeating a paused drain is no such agreement.
func (s *State) KnowinglyEmptiedBy(t Target, how How) []string {
	lacksAgreement := func(upstream string) bool { return how.UnlessEmpty && !slices.Contains(s.Emptied, upstream) }
	return slices.DeleteFunc(s.EmptiedBy(t), lacksAgreement)
}

// newlyEmptiedBy is like [State.EmptiedBy], but ignores the endpoints for which the command only repeats a drain that is in force.
func (s *State) newlyEmptiedBy(t Target, how How) []string {
	isTargeted := s.Drains.Means(t)
	return s.emptied(func(e EndpointState) bool { return isTargeted(e.Subject()) && !e.Drain.covers(how) })
}

// covers reports whether d, which may be nil, already concerns all the clients and edges that a command would.
func (d *Drain) covers(how How) bool {
	if d == nil {
		return false
	}
	beginsEviction := d.Keep && !how.Keep
	reachesMoreEdges := d.record.Pinned && !how.Local
	return !beginsEviction && !reachesMoreEdges
}

// emptied returns the upstreams of the configuration that have a selected endpoint, and no endpoint left besides the selected and the
// drained ones.
func (s *State) emptied(selected func(EndpointState) bool) (upstreams []string) {
	currentNames := s.Drains.formerNames.currentByFormer()
	for _, e := range s.Endpoints {
		upstream := cmp.Or(currentNames[e.Upstream], e.Upstream)
		if !s.Drains.formerNames.isConfigured(upstream) {
			continue
		}
		if !selected(e) || slices.Contains(upstreams, upstream) {
			continue
		}
		if !s.hasEndpointLeft(upstream, selected) {
			upstreams = append(upstreams, upstream)
		}
	}
	return upstreams
}

// hasEndpointLeft reports whether an upstream, given by its current name, has an endpoint that is neither drained nor selected. One that is
// down, or Absent but expected back like an unready pod, counts, because clients can wait for it.
func (s *State) hasEndpointLeft(upstream string, selected func(EndpointState) bool) bool {
	for _, e := range s.Endpoints {
		if e.Upstream != upstream || e.Drain != nil {
			continue
		}
		if s.Drains.knownEndpoints[e.Place].inPoolOrUnready() && !selected(e) {
			return true
		}
	}
	return false
}

// Follow writes records of the transient events that [Book.Desired] needs later: withdrawals, changes of shares, and the start of
// rebalances. Call it before each Desired. countsAreComplete is false during an upgrade, while connections of the previous process may
// still arrive.
func (b *Book) Follow(countsAreComplete bool) error {
	upstreams := b.formerNames(kindUpstream)
	return errors.Join(b.followWithdrawals(countsAreComplete), b.recordShareChanges(upstreams), b.recordForcedReroutes(), b.followRebalances())
}
