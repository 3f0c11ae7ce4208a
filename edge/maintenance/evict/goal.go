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
	// ID stays the same for as long as the goal exists, also in the next process. A goal with a new ID gets its whole time again.
	ID     string
	Reason string        // As in the access log.
	Time   time.Duration // How long the eviction is to take. It sets the pace, and live moves may need longer.

	// Place is the endpoint that is to be emptied, and Connections is how many it has. Both are zero for other goals.
	Place       intent.Place
	Connections int
	ByHand      bool // The goal is an operator's drain.
	Forced      bool // The operator wants the clients disconnected even if they have nowhere to go.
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
	began     time.Time   // When its eviction began. A kick spares later connections.
	bans      intent.Bans // For the goal [BansGoal].
	crls      uint64      // The version of the CRLs, for the goal of [Revocations].
}

// Goals returns the goals of a state. over is the time of an eviction for which no command has given one.
func Goals(s *intent.State, over time.Duration) (goals []Goal) {
	for _, endpoint := range s.Endpoints {
		if endpoint.Connections > 0 {
			goals = appendEndpointGoals(goals, s, endpoint, over)
		}
	}
	for i, reroute := range s.Reroutes {
		id := fmt.Sprint("share ", reroute.Listener, " ", reroute.Stamp)
		goals = append(goals, forcedIf(reroute.Force, Goal{ID: id, Reason: reason.Rerouted, Time: over, Reroute: &s.Reroutes[i]}))
	}
	for i, rebalance := range s.Rebalances {
		id := fmt.Sprint("rebalance ", rebalance.Stamp, " ", rebalance.Upstream)
		g := Goal{ID: id, Reason: reason.Rebalanced, Time: rebalance.Over, Rebalance: &s.Rebalances[i], Live: true, Cluster: rebalance.Upstream}
		goals = append(goals, forcedIf(rebalance.Force, g))
	}
	for i, kick := range s.Kicks {
		id := fmt.Sprint("kick ", kick.Stamp, " ", kick.Filter.Query().Encode())
		goals = append(goals, Goal{ID: id, Reason: reason.Kicked, Kick: &s.Kicks[i]})
	}
	if s.Bans.Len() > 0 {
		goals = append(goals, Goal{ID: BansGoal, Reason: reason.Kicked, bans: s.Bans})
	}
	return goals
}

// appendEndpointGoals appends the goals that empty an endpoint. An operator's drain is one, unless it keeps the clients. An endpoint that is
// withdrawn or down has one for that, whether it is drained or not.
func appendEndpointGoals(goals []Goal, s *intent.State, e intent.EndpointState, over time.Duration) []Goal {
	canHandOver := !e.Down && !e.Outside
	g := Goal{Reason: reason.EndpointDrained, Time: over, Place: e.Place, Connections: e.Connections, Live: canHandOver}
	if !e.Withdrawn {
		g.Cluster = clusterOf(s, e)
	}
	if e.Drain != nil && !e.Drain.Keep {
		drain := g
		drain.ID = fmt.Sprint("drain ", e.Key(), " ", e.Drain.Stamp)
		drain.Time = e.Drain.Over
		drain.ByHand = true
		goals = append(goals, forcedIf(e.Drain.Force, drain))
	}
	switch {
	case e.Withdrawn:
		g.ID = "withdrawal " + e.Key()
		g.Overtime = withdrawalOvertime
	case e.Down && e.Outside:
		g.ID = "outside " + e.Key()
		g.Reason = reason.OutsideCluster
	case e.Down:
		g.ID = "down " + e.Key()
		g.Reason = reason.EndpointDown
	default:
		return goals
	}
	return append(goals, g)
}

// clusterOf returns the upstream of an endpoint. Connections keep the name of an upstream that was renamed, so for them it is the one that has the
// endpoint now.
func clusterOf(s *intent.State, e intent.EndpointState) string {
	if !e.Removed {
		return e.Upstream
	}
	for _, other := range s.Endpoints {
		isCurrent := !other.Removed && !other.Gone
		if isCurrent && other.Address == e.Address {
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

// forcedIf returns the goal as a forced one if force is set. It then makes no live moves, because those that fail would delay it.
func forcedIf(force bool, g Goal) Goal {
	g.Forced = force
	g.Live = g.Live && !force
	return g
}

func (g *Goal) hasDeadline() bool { return g.Overtime > 0 }

// unconditional reports whether the clients of a goal have to leave even if they have nowhere to go.
func (g *Goal) unconditional() bool { return g.Forced || g.keepsOut() || g.Reason == reason.Shutdown }

// keepsOut reports whether a goal is a kick, a ban or a revocation. Nobody waits for its clients to return.
func (g *Goal) keepsOut() bool { return g.Reason == reason.Kicked || g.Reason == reason.Revoked }

// selects reports whether a connection has to leave, and to which upstream its client would then go. That is empty if it does not matter.
func (g *Goal) selects(c served.Conn, info *served.Info) (destination string, selected bool) {
	if g.Reason == reason.Revoked { // This includes a connection that is closing, which may take long.
		return "", c.Revoked()
	}
	if info.State == served.Closing {
		return "", false
	}

	// These goals close a connection wherever it is, even while it is being set up.
	switch {
	case g.Kick != nil:
		client := c.Traits()
		connectedAfterKick := info.Since.After(g.began)
		return "", !connectedAfterKick && g.Kick.Filter.Matches(&client)
	case g.ID == BansGoal:
		client := c.Traits()
		bannedUntil := g.bans.Until(client.ClientID, client.Username, client.Address)
		return "", !bannedUntil.IsZero()
	case g.Reason == reason.Shutdown:
		return "", !info.Calls // gRPC connections stay until all others have ended.
	}

	// The other goals send a client from one endpoint to another.
	hasEndpoint := info.State == served.Open && info.Upstream != ""
	switch {
	case !hasEndpoint:
		return "", false
	case g.Reroute != nil:
		return g.selectsForReroute(c, info)
	case g.Rebalance != nil:
		return g.selectsForRebalance(c, info)
	case placeOf(info) != g.Place:
		return "", false
	}
	destination, _ = c.Destination()
	return destination, true
}

// selectsForReroute selects a client of the goal's listener that a changed share sends to another upstream.
func (g *Goal) selectsForReroute(c served.Conn, info *served.Info) (destination string, selected bool) {
	if !g.Reroute.Concerns(info.Listener) {
		return "", false
	}
	destination, shareDecides := c.Destination()
	return destination, g.Reroute.Evicts(info.Upstream, destination, shareDecides)
}

// selectsForRebalance selects a client that might get another endpoint of the goal's upstream. A rebalance must not make a client leave the upstream.
func (g *Goal) selectsForRebalance(c served.Conn, info *served.Info) (destination string, selected bool) {
	if info.Upstream != g.Rebalance.Upstream || !c.Misplaced() {
		return "", false
	}
	destination, _ = c.Destination()
	staysInUpstream := destination == info.Upstream
	return destination, staysInUpstream
}
