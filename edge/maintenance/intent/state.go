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

	Shares     map[Route]Share // The shares set by hand that replace those in the file.
	Reroutes   []Reroute
	Rebalances []Rebalance
	Bans       Bans
	Kicks      []Kick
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

	Drain     *Drain // Nil unless it is drained by hand.
	Withdrawn bool
	Down      bool
	Failing   bool
	Outside   bool
}

// Subject returns what identifies the endpoint.
func (e EndpointState) Subject() Subject { return Subject{e.Place, e.Name, e.Node} }

// Desired returns the desired state.
func (b *Book) Desired() State {
	s := State{Drains: b.drains(), Bans: b.bans(), Kicks: b.kicks()}
	withdrawals := b.withdrawals()
	for _, u := range b.View.Upstreams {
		s.upstreams = append(s.upstreams, u.Name)
		for _, e := range u.Endpoints {
			state := EndpointState{Place: Place{u.Name, e.Address}, Name: e.Name, Node: e.Node, Pod: e.Pod, Connections: e.Connections, Absent: e.Absent, Removed: u.Removed, Down: e.Down}
			state.Failing, state.Outside, state.Withdrawn = e.Failing, e.Outside, !e.offered() && slices.Contains(withdrawals, state.Place)
			if drain, found := s.Drains.Of(state.Subject()); found {
				state.Drain = &drain
			}
			s.Endpoints = append(s.Endpoints, state)
		}
	}
	s.Endpoints = append(s.Endpoints, s.Drains.gone(&b.View)...)
	s.Emptied = s.emptied(func(e EndpointState) bool { return e.Drain != nil && !e.Drain.record.Guarded })
	s.Shares = b.shares(s.Drains.former)
	s.RenamedListeners = b.names(kindListener).current()
	s.Reroutes = b.reroutes(s.Drains.former, s.RenamedListeners)
	s.Rebalances = b.rebalances(s.Drains.former)
	return s
}

// EmptiedBy returns the upstreams that have no endpoint left once a target is drained.
func (s *State) EmptiedBy(t Target) []string {
	means := s.Drains.Means(t)
	return s.emptied(func(e EndpointState) bool { return means(e.Subject()) })
}

// emptied returns the upstreams of the configuration in which a command has drained the last endpoint, and no other exists that is not drained. One that is
// unready or down exists, because the clients can wait for it.
func (s *State) emptied(last func(EndpointState) bool) (upstreams []string) {
	renamed := s.Drains.former.current()
	for _, e := range s.Endpoints {
		upstream := cmp.Or(renamed[e.Upstream], e.Upstream)
		if _, configured := s.Drains.former[upstream]; !configured || !last(e) || slices.Contains(upstreams, upstream) {
			continue
		}
		if !slices.ContainsFunc(s.Endpoints, func(other EndpointState) bool {
			return other.Upstream == upstream && other.Drain == nil && s.Drains.listed[other.Place].exists() && !last(other)
		}) {
			upstreams = append(upstreams, upstream)
		}
	}
	return upstreams
}

// Follow notes the events that [Book.Desired] could not tell from the view later: withdrawals, changes of shares, and rebalances that have begun. Call it before
// each Desired. Settled is false while connections of a previous process may still arrive.
func (b *Book) Follow(settled bool) error {
	upstreams := b.names(kindUpstream)
	return errors.Join(b.followWithdrawals(settled), b.followShares(upstreams), b.followRebalances(upstreams))
}
