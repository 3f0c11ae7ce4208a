package evict

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// withdrawalOvertime ends the live moves from a terminating pod. It is stopped 10 s after drain.over, and its clients need the rest to fetch
// their sessions. An operator's drain has no deadline, because the operator stops the node only afterwards.
const withdrawalOvertime = 6 * time.Second

// BansGoal is the ID of the one goal for all bans.
const BansGoal = "bans"

// Goal is a set of connections that have to leave.
type Goal struct {
	// ID is the same for as long as the goal is, also in the next process. A goal with a new ID gets its whole time again.
	ID     string
	Reason string        // As in the access log.
	Time   time.Duration // How long the eviction is to take. It sets the pace, and live moves may need longer.

	// Place is the endpoint that is to be emptied, and Connections is how many it has. Both are zero for other goals.
	Place       intent.Place
	Connections int
	ByHand      bool // The goal is a drain by hand.
	// Live is set if the clients may move live: they stay in their upstream, and their endpoint is not known to be dead or outside its cluster.
	Live bool
	// Overtime is how long after Time the live moves from Place are ended. It is 0 if they have no deadline.
	Overtime time.Duration
	// Cluster is the upstream whose other endpoints should find the sessions of the clients. It is empty if a pause would save no session, because
	// the endpoint is about to stop.
	Cluster string

	Reroute   *intent.Reroute
	Rebalance *intent.Rebalance
	Kick      *intent.Kick
	began     time.Time // When its eviction began. A kick spares later connections.
	bans      intent.Bans
	crls      uint64 // The version of the CRLs, for the goal of [Revocations].
}

// Goals returns the goals of a state.
func Goals(s *intent.State, over time.Duration) (goals []Goal) {
	for _, e := range s.Endpoints {
		if e.Connections == 0 {
			continue
		}
		g := Goal{Reason: reason.EndpointDrained, Time: over, Place: e.Place, Connections: e.Connections, Live: !e.Down && !e.Outside}
		if !e.Withdrawn {
			g.Cluster = clusterOf(s, e)
		}
		if d := e.Drain; d != nil && !d.Keep {
			drain := g
			drain.ID, drain.Time, drain.ByHand = fmt.Sprint("drain ", e.Key(), " ", d.Stamp), d.Over, true
			goals = append(goals, drain)
		}
		switch {
		case e.Withdrawn:
			g.ID, g.Overtime = "withdrawal "+e.Key(), withdrawalOvertime
			goals = append(goals, g)
		case e.Down && e.Outside:
			g.ID, g.Reason = "outside "+e.Key(), reason.OutsideCluster
			goals = append(goals, g)
		case e.Down:
			g.ID, g.Reason = "down "+e.Key(), reason.EndpointDown
			goals = append(goals, g)
		}
	}
	for i, r := range s.Reroutes {
		goals = append(goals, Goal{ID: fmt.Sprint("share ", r.Listener, " ", r.Stamp), Reason: reason.Rerouted, Time: over, Reroute: &s.Reroutes[i]})
	}
	for i, r := range s.Rebalances {
		goals = append(goals, Goal{ID: fmt.Sprint("rebalance ", r.Stamp, " ", r.Upstream), Reason: reason.Rebalanced, Time: r.Over, Rebalance: &s.Rebalances[i], Live: true, Cluster: r.Upstream})
	}
	for i, k := range s.Kicks {
		goals = append(goals, Goal{ID: fmt.Sprint("kick ", k.Stamp, " ", k.Filter.Query().Encode()), Reason: reason.Kicked, Kick: &s.Kicks[i]})
	}
	if s.Bans.Len() > 0 {
		goals = append(goals, Goal{ID: BansGoal, Reason: reason.Kicked, bans: s.Bans})
	}
	return goals
}

// clusterOf returns the upstream of an endpoint. Connections keep the name of an upstream that was renamed, so for them it is the one that has the
// endpoint now.
func clusterOf(s *intent.State, e intent.EndpointState) string {
	for _, other := range s.Endpoints {
		if e.Removed && !other.Removed && !other.Gone && other.Address == e.Address {
			return other.Upstream
		}
	}
	return e.Upstream
}

// Revocations returns the goal of closing clients whose certificates are revoked. Their connections are searched for whenever the version of
// the CRLs or the routes change.
func Revocations(version uint64) Goal {
	return Goal{ID: "revocations", Reason: reason.Revoked, crls: version}
}

// Stopping returns the goals of a process that ends. It keeps those that an operator waits for, and those that keep clients out. If over is not
// nil, all other clients leave over that time.
func Stopping(goals []Goal, over *time.Duration) []Goal {
	goals = slices.DeleteFunc(goals, func(g Goal) bool { return !g.ByHand && !g.keepsOut() })
	for i := range goals {
		goals[i].Live = false // The clients are about to lose their connections anyway.
	}
	if over == nil {
		return goals
	}
	return append(goals, Goal{ID: "shutdown", Reason: reason.Shutdown, Time: *over})
}

func (g *Goal) hasDeadline() bool { return g.Overtime > 0 }

// unconditional reports whether the clients of a goal have to leave even if they have nowhere to go.
func (g *Goal) unconditional() bool { return g.keepsOut() || g.Reason == reason.Shutdown }

// keepsOut reports whether the clients of a goal are not expected back, or at least not waited for.
func (g *Goal) keepsOut() bool { return g.Reason == reason.Kicked || g.Reason == reason.Revoked }

// selects reports whether a connection has to leave, and to which upstream its client would then go. That is empty if it does not matter.
func (g *Goal) selects(c served.Conn, info *served.Info) (destination string, selected bool) {
	switch {
	case g.Reason == reason.Revoked: // This includes a connection that is closing, which may take long.
		return "", c.Revoked()
	case info.State == served.Closing:
		return "", false
	case g.Kick != nil:
		t := c.Traits()
		return "", !info.Since.After(g.began) && g.Kick.Filter.Matches(&t)
	case g.ID == BansGoal:
		t := c.Traits()
		return "", !g.bans.Until(t.ClientID, t.Username, t.Address).IsZero()
	case g.Reason == reason.Shutdown:
		return "", !info.Calls
	case info.State != served.Open || info.Upstream == "":
		return "", false
	case g.Reroute != nil:
		if !g.Reroute.Concerns(info.Listener) {
			return "", false
		}
		to, byShare := c.Destination()
		return to, g.Reroute.Evicts(info.Upstream, to, byShare)
	case g.Rebalance != nil:
		if info.Upstream != g.Rebalance.Upstream || !c.Misplaced() {
			return "", false
		}
		to, _ := c.Destination()
		return to, to == info.Upstream // Otherwise the client would leave the upstream, which a rebalance must not cause.
	case info.Endpoint != g.Place.Address || info.Upstream != g.Place.Upstream:
		return "", false
	}
	to, _ := c.Destination()
	return to, true
}
