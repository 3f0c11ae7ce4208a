package intent

import (
	"cmp"
	"errors"
	"slices"
)

// State is what the intents demand of an edge. It is immutable.
type State struct {
	Drains *Drains
	// Endpoints are those of the view, in its order, followed by drained ones that are gone.
	Endpoints []EndpointState
	// Emptied are the upstreams in which the operator has knowingly drained every endpoint that exists.
	Emptied []string

	Shares map[Route]Share // The manually set shares that replace those in the file.
	// DroppedShares are the routes whose shared share has ended on this edge, although the file is the one on which the command was based.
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
	Absent      bool // It is not in its pool any more.
	Removed     bool // Its upstream is not in the configuration any more.
	Gone        bool // No source has it, and it has no connections.

	Drain       *Drain // Nil unless it is drained by hand.
	Withdrawn   bool
	Down        bool
	Failing     bool
	Outside     bool
	Unreachable bool

	otherService bool // As in [Upstream].
}

// Subject returns what identifies the endpoint.
func (e EndpointState) Subject() Subject { return Subject{e.Place, e.Name, e.Node} }

// SeemsStopped reports whether the endpoint has no connections, and a check or discovery has found it out of operation.
func (e EndpointState) SeemsStopped() bool {
	return e.Connections == 0 && (e.Failing || e.Unreachable || e.Absent || e.Gone)
}

// isCurrent reports whether the endpoint is still in the view, and in an upstream of the current configuration.
func (e EndpointState) isCurrent() bool { return !e.Gone && !e.Removed }

// drainedAsLast reports whether the endpoint is drained by a command that left its upstream no other endpoint.
func (e EndpointState) drainedAsLast() bool { return e.Drain != nil && !e.Drain.record.Guarded }

// Desired returns the desired state.
func (b *Book) Desired() State {
	s := State{Drains: b.drains(), Bans: b.bans(), Kicks: b.kicks()}
	withdrawals := b.withdrawals()
	for _, u := range b.View.Upstreams {
		s.upstreams = append(s.upstreams, u.Name)
		for _, e := range u.Endpoints {
			s.Endpoints = append(s.Endpoints, stateOf(u, e, s.Drains, withdrawals))
		}
	}
	s.Endpoints = append(s.Endpoints, s.Drains.gone(&b.View)...)
	s.Emptied = s.emptied(EndpointState.drainedAsLast)
	s.Shares = b.shares(s.Drains.former)
	s.DroppedShares = b.droppedShares(s.Drains.former)
	s.RenamedListeners = b.names(kindListener).current()
	s.Reroutes = b.reroutes(s.Drains.former, s.RenamedListeners)
	s.Rebalances = b.rebalances()
	return s
}

// stateOf returns an endpoint of the view with the reasons for its clients to leave. A noted withdrawal counts only while no source offers the endpoint.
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
		Withdrawn:   !e.offered() && slices.Contains(withdrawals, place),
		Down:        e.Down,
		Failing:     e.Failing,
		Outside:     e.Outside,
		Unreachable: e.Unreachable,

		otherService: u.OtherService,
	}
	if drain, found := drains.Of(state.Subject()); found {
		state.Drain = &drain
	}
	return state
}

// EmptiedBy returns the upstreams that have no endpoint left once a target is drained.
func (s *State) EmptiedBy(t Target) []string {
	means := s.Drains.Means(t)
	return s.emptied(func(e EndpointState) bool { return means(e.Subject()) })
}

// emptied returns the upstreams of the configuration that have a selected endpoint, and no endpoint left besides the selected and the drained ones.
func (s *State) emptied(selected func(EndpointState) bool) (upstreams []string) {
	currentNames := s.Drains.former.current()
	for _, e := range s.Endpoints {
		upstream := cmp.Or(currentNames[e.Upstream], e.Upstream)
		if _, configured := s.Drains.former[upstream]; !configured {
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

// hasEndpointLeft reports whether an upstream has an endpoint that exists and is neither drained nor selected. An endpoint that is unready or down exists,
// because the clients can wait for it.
func (s *State) hasEndpointLeft(upstream string, selected func(EndpointState) bool) bool {
	for _, e := range s.Endpoints {
		if e.Upstream != upstream || e.Drain != nil {
			continue
		}
		if s.Drains.listed[e.Place].exists() && !selected(e) {
			return true
		}
	}
	return false
}

// Follow notes the events that [Book.Desired] could not tell from the view later: withdrawals, changes of shares, and rebalances that have begun. Call it before
// each Desired. Settled is false while connections of a previous process may still arrive.
func (b *Book) Follow(settled bool) error {
	upstreams := b.names(kindUpstream)
	return errors.Join(b.followWithdrawals(settled), b.followShares(upstreams), b.followForcedReroutes(), b.followRebalances())
}
