package maintenance

import (
	"cmp"
	"slices"
	"time"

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
	if members := c.o.Peers.Members(); len(members) > 0 {
		own.Edge = members[0].Host
	}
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
		if command.Local || other.Dead || other.role == independent {
			p.Uncounted = append(p.Uncounted, other.Host)
			continue
		}
		report, asked := reports[other.Name]
		if !asked || other.role == released {
			report = Report{State: TooOld}
			for _, e := range s.state.Of(command.Target) {
				report.Connections += other.left[leftKey(e.Place)]
			}
		}
		report.Member = other.Name
		p.Edges = append(p.Edges, EdgeProgress{other.Host, report})
	}
	return p, nil
}

// underAnotherName finds connections to the endpoint of a target on an edge that does not know its upstream. They are not drained, but they are on the node.
func underAnotherName(s *snapshot, t intent.Target) (intent.EndpointState, bool) {
	if t.Endpoint == "" || s.view.Upstream(t.Upstream) != nil {
		return intent.EndpointState{}, false
	}
	for _, e := range s.state.Endpoints {
		if e.Address == t.Endpoint && e.Connections > 0 && !s.state.Drains.Means(t)(e.Subject()) {
			return e, true
		}
	}
	return intent.EndpointState{}, false
}

// report returns the report of this edge. c.mu is held.
func (c *Coordinator) report(command intent.Command, now time.Time) Report {
	c.exchange.queried = now
	knows, ended := c.book(now).Knows(command) // This comes first, so that the step has applied the command if it is known.
	c.step(now)
	s := c.latest.Load()
	r := Report{State: Complete, Run: c.run, NoticesLosses: true}
	for _, e := range s.state.Of(command.Target) {
		if s.state.Drains.ForAnother(command, e.Subject()) {
			continue
		}
		r.Connections += e.Connections
		switch {
		case e.Drain != nil:
		case s.state.Drains.EnabledAfter(e.Subject(), command.Stamp):
			r.State = Enabled
		case r.State != Enabled:
			r.State = Unaware // The records of its endpoints are still on their way.
		}
	}
	if e, found := underAnotherName(s, command.Target); found {
		r.Connections += e.Connections
		r.Paused = "another edge has " + e.Address + " in the upstream " + e.Upstream + ", which is not drained; use --host"
	}
	means := s.state.Drains.Means(command.Target)
	for _, ev := range s.evictions {
		if ev.ByHand && means(s.subjectAt(ev.Place)) {
			r.Paused, r.Losing = cmp.Or(r.Paused, ev.Paused), r.Losing || ev.Losing
			r.WaitsFor = cmp.Or(r.WaitsFor, ev.WaitsFor)
		}
	}
	checking := false
	for _, count := range c.tracker.Counts() {
		if !means(count.Subject()) {
			continue
		}
		if count.Results != nil {
			r.Evicted.addAll(count.Results.Moved, count.Results.Fallbacks)
		}
		if r.Opaque += count.Opaque; slices.Contains(s.state.Emptied, count.Upstream) {
			r.Stranded += count.Away
		} else {
			r.Away += count.Away
			checking = checking || count.Away > 0 && !c.hasRead(now.Add(-reportLifetime), now)
		}
		checking = checking || !c.hasRead(count.Returned, now)
		if len(count.Lost) == 0 || !c.o.Path.SharesSessions(count.Upstream) {
			continue
		}
		if keeps, known := c.o.Path.KeepsSessions(count.Place); !known {
			checking = true
		} else if keeps {
			r.Lost, r.Away = addCounts(r.Lost, count.Lost), r.Away+total(count.Lost)
		}
	}
	switch {
	case !knows || !command.Local && !s.view.Shared:
		r.State = Unaware
	case ended:
		r.State = Enabled
	case r.State == Complete && (s.process.Upgrading || s.process.Predecessor || c.o.Process().Upgrading):
		r.State = Upgrading
	case r.State == Complete && checking:
		r.State = Checking
	}
	return r
}
