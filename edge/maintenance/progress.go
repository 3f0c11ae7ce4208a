package maintenance

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// Progress is how far all edges are with a drain command. It is the response of /api/v1/drains/{command}.
type Progress struct {
	// Edges has this edge first, and then the others that the command concerns.
	Edges []EdgeProgress `json:"edges"`
	// Alone is set if this process is not a member of gossip, so that it cannot see other edges.
	Alone bool `json:"alone"`
	// Uncounted are the hosts of edges that the result says nothing about: those that do not share drains, and those that gossip has declared dead.
	Uncounted []string `json:"uncounted"`
	// PresumedAgents are the hosts of members that announce endpoints, and whose version does not say whether they are edges too.
	PresumedAgents []string `json:"presumed_agents,omitempty"`
	// Dead are the members of gossip that it has declared dead.
	Dead []string `json:"dead,omitempty"`
}

// EdgeProgress is the report of one edge.
type EdgeProgress struct {
	Edge string `json:"edge"` // Its host. It is empty without gossip.
	Report
}

// Report is what an edge has left to do for a drain command.
type Report struct {
	State       ReportState `json:"state"`
	Connections int         `json:"connections"` // At the endpoints of the command.
	// Away are the evicted clients with a persistent session that are not back: no edge has connected them to another endpoint yet, or they are lost.
	Away int `json:"away"`
	// Lost are those of Away that have returned without their session, by the endpoint that lacked it.
	Lost map[string]int `json:"lost,omitempty"`
	// NoticesLosses is set by the versions that fill Lost. Older ones take every client that reconnects as back.
	NoticesLosses bool `json:"notices_losses,omitempty"`
	// Stranded are the evicted clients with a persistent session whose upstream has no endpoint left. They are not part of Away.
	Stranded int `json:"stranded"`
	// Opaque are the closed connections of protocol tcp. It is unknown whether they had a session.
	Opaque int    `json:"opaque"`
	Paused string `json:"paused,omitempty"` // Why the eviction is paused.
	// WaitsFor says why the eviction takes longer than its time, although it is not paused.
	WaitsFor string `json:"waits_for,omitempty"`
	// Losing is set if the eviction is paused because sessions are being lost.
	Losing bool `json:"losing,omitempty"`
	// Evicted says how the clients of upstreams with `move: live` have left so far.
	Evicted Clients `json:"moved,omitzero"`
	// Run identifies the memory from which Away is counted. An upgrade keeps it, and a restart changes it.
	Run uint32 `json:"run,omitempty"`
	// Member is the name of another edge in gossip.
	Member string `json:"member,omitempty"`
}

// ReportState says what the numbers of a report are worth.
type ReportState string

// Only the numbers of a report that is Complete can show that an edge is done.
const (
	Complete  ReportState = "complete"
	Upgrading ReportState = "upgrading" // Another process of the edge may have connections.
	Unaware   ReportState = "unaware"   // The command has not reached the edge.
	Enabled   ReportState = "enabled"   // A later command has enabled an endpoint on the edge.
	Checking  ReportState = "checking"  // The edge has yet to find out whether its clients have lost their sessions.
	Silent    ReportState = "silent"    // The edge has not responded lately.
	TooOld    ReportState = "too_old"   // Its version cannot report. Connections is what it has last published, if anything.
)

// Progress returns how far a drain is. It asks the other edges, whose responses are part of later results, so it is meant to be called about twice a second.
func (c *Coordinator) Progress(commandText string, now time.Time) (Progress, error) {
	command, err := decodeCommand(commandText)
	if err != nil {
		return Progress{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	own := EdgeProgress{Report: c.report(command, now)}
	if own.State == Unaware {
		own.State = Enabled // The command was given here, so a restart has ended it.
	}
	s := c.latest.Load()
	own.Edge = c.ownHost()
	p := Progress{Edges: []EdgeProgress{own}, Alone: !s.view.Member, Uncounted: []string{}}
	peers := c.peers(now)
	var reports map[string]Report
	if !command.Local {
		reports = c.reports(command, peers, now)
	}
	for _, other := range peers {
		if other.role == presumedAgent {
			if !other.Dead && !command.Local {
				p.PresumedAgents = append(p.PresumedAgents, other.Host)
			}
			continue
		}
		if other.Dead {
			p.Dead = append(p.Dead, other.Name)
		}
		if command.Local || !other.followsCommands() {
			p.Uncounted = append(p.Uncounted, other.Host)
			continue
		}
		report, asked := reports[other.Name]
		if !asked || other.role == released {
			report = other.publishedReport(s.state.Of(command.Target))
		}
		report.Member = other.Name
		p.Edges = append(p.Edges, EdgeProgress{other.Host, report})
	}
	return p, nil
}

// publishedReport stands in for the report of an edge that cannot be asked. It has the connections that the edge has last published for some endpoints.
func (p peer) publishedReport(endpoints []intent.EndpointState) Report {
	report := Report{State: TooOld}
	for _, e := range endpoints {
		report.Connections += p.left[leftKey(e.Place)]
	}
	return report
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

// report returns the report of this edge. It is complete only if the command is in force here, and no connection or lost session can have been
// overlooked. c.mu is held.
func (c *Coordinator) report(command intent.Command, now time.Time) Report {
	c.exchange.queried = now
	knows, ended := c.book(now).Knows(command) // This comes first, so that the step has applied the command if it is known.
	c.step(now)
	s := c.latest.Load()
	means := s.state.Drains.Means(command.Target)

	r := Report{State: Complete, Run: c.run, NoticesLosses: true}
	r.addEndpoints(s, command)
	r.addPauses(s, means)
	checking := c.addEvictedClients(&r, s, means, now)

	ignoresCommand := !command.Local && !s.view.Shared
	switch {
	case !knows || ignoresCommand:
		r.State = Unaware
	case ended:
		r.State = Enabled
	case r.State != Complete: // One of the endpoints is not drained, and that state stays.
	case s.process.mayLackConnections() || c.o.Process().Upgrading: // An upgrade may have begun since the step.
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

// addPauses adds why the manual drains of the endpoints that a command means are paused or late. The first reason of each kind is kept.
func (r *Report) addPauses(s *snapshot, means func(intent.Subject) bool) {
	for _, eviction := range s.evictions {
		if !eviction.ByHand || !means(s.subjectAt(eviction.Place)) {
			continue
		}
		r.Paused = cmp.Or(r.Paused, eviction.Paused)
		r.WaitsFor = cmp.Or(r.WaitsFor, eviction.WaitsFor)
		r.Losing = r.Losing || eviction.Losing
	}
}

// addEvictedClients adds what has become of the clients that have left the endpoints which a command means. Checking reports whether that is still
// uncertain, because the logs of other edges or the test of an endpoint are outstanding. c.mu is held.
func (c *Coordinator) addEvictedClients(r *Report, s *snapshot, means func(intent.Subject) bool, now time.Time) (checking bool) {
	for _, count := range c.tracker.Counts() {
		if !means(count.Subject()) {
			continue
		}
		if count.Results != nil {
			r.Evicted.addAll(count.Results.Moved, count.Results.Fallbacks)
		}
		r.Opaque += count.Opaque
		stranded := slices.Contains(s.state.Emptied, count.Upstream)
		if stranded {
			r.Stranded += count.Away
		} else {
			r.Away += count.Away
		}
		checking = checking || c.lacksArrivals(count, stranded, now)

		lost, known := c.lostSessions(count)
		r.Lost = addCounts(r.Lost, lost)
		r.Away += total(lost)
		checking = checking || !known
	}
	return checking
}

// lacksArrivals reports whether unread logs of other edges could change the count of an endpoint. A client that seems to be away may have arrived at
// another edge, and one that has returned may have lost its session at another edge first. c.mu is held.
func (c *Coordinator) lacksArrivals(count evict.Count, stranded bool, now time.Time) bool {
	awaitsClients := count.Away > 0 && !stranded
	if awaitsClients && !c.hasRead(now.Add(-reportLifetime), now) {
		return true
	}
	return !c.hasRead(count.Returned, now)
}

// lostSessions returns the clients of an endpoint that have returned without their session, by the endpoint that lacked it. They count only if the
// upstream is to share sessions and the drained endpoint keeps sessions at all. Known is false while that endpoint is being tested. c.mu is held.
func (c *Coordinator) lostSessions(count evict.Count) (lost map[string]int, known bool) {
	if len(count.Lost) == 0 || !c.o.Path.SharesSessions(count.Upstream) {
		return nil, true
	}
	keeps, known := c.o.Path.KeepsSessions(count.Place)
	if !known || !keeps {
		return nil, known
	}
	return count.Lost, true
}
