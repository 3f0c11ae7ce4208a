package evict

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// withdrawalOvertime is how long after drain.over the live moves from a terminating pod are aborted. The pod's preStop hook ends 10 s after
// drain.over, which leaves its clients 4 s to reconnect and fetch their sessions. An operator's drain has no deadline, because the operator
// stops the node only afterwards.
const withdrawalOvertime = 6 * time.Second

// BansGoal is the ID of the one goal for all bans.
const BansGoal = "bans"

// Goal is a set of connections that have to leave, such as those of a drained endpoint. The [Reconciler] runs one eviction for each goal,
// and pauses it while evicting would harm the clients.
type Goal struct {
	// ID stays the same for as long as the goal exists, also in the next process. A new ID restarts the eviction's timer.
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
	// Cluster is the name of the upstream in which the evicted clients should find their sessions. The eviction may pause if they do not.
	// An empty name turns that check off, as for an endpoint that is about to stop, where a pause would save no session.
	Cluster string

	Reroute    *intent.Reroute
	Rebalance  *intent.Rebalance
	Kick       *intent.Kick
	began      time.Time   // When its eviction began. A kick spares later connections.
	bans       intent.Bans // For the goal [BansGoal].
	crlVersion uint64      // The version of the CRLs, for the goal of [Revocations].
}

// Goals returns the goals of a state. defaultTime is the Time of a goal whose command gives none.
func Goals(s *intent.State, defaultTime time.Duration) (goals []Goal) {
	for _, endpoint := range s.Endpoints {
		if endpoint.Connections > 0 {
			goals = appendEndpointGoals(goals, s, endpoint, defaultTime)
		}
	}
	for i, reroute := range s.Reroutes {
		id := fmt.Sprint("share ", reroute.Listener, " ", reroute.Stamp)
		goals = append(goals, forcedIf(reroute.Force, Goal{ID: id, Reason: reason.Rerouted, Time: defaultTime, Reroute: &s.Reroutes[i]}))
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

// appendEndpointGoals appends the goals that empty an endpoint. There can be two: one for an operator's drain, unless that keeps the
// clients, and one because the endpoint is withdrawn by discovery or down.
func appendEndpointGoals(goals []Goal, s *intent.State, e intent.EndpointState, defaultTime time.Duration) []Goal {
	canMoveLive := !e.Down && !e.Outside
	g := Goal{Reason: reason.EndpointDrained, Time: defaultTime, Place: e.Place, Connections: e.Connections, Live: canMoveLive}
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

// clusterOf returns the upstream of an endpoint. After a rename, old connections remain under the removed upstream's name. clusterOf then
// returns the current upstream that has the same address.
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

// Revocations returns the goal of closing clients whose certificates are revoked. Its eviction scans all connections whenever version,
// the version of the CRLs, changes or a listener is reconfigured.
func Revocations(version uint64) Goal {
	return Goal{ID: "revocations", Reason: reason.Revoked, crlVersion: version}
}

// Stopping filters the goals for a process that is shutting down. It keeps operators' drains, kicks, bans and revocations. Unless closeTime
// is nil, it adds a goal that closes all other connections within that time.
func Stopping(goals []Goal, closeTime *time.Duration) []Goal {
	goals = slices.DeleteFunc(goals, func(g Goal) bool { return !g.ByHand && !g.expelsClients() })
	for i := range goals {
		goals[i].Live = false // The clients are about to lose their connections anyway.
	}
	if closeTime == nil {
		return goals
	}
	return append(goals, Goal{ID: "shutdown", Reason: reason.Shutdown, Time: *closeTime})
}

// forcedIf returns the goal as a forced one if force is set. It then makes no live moves, because those that fail would delay it.
func forcedIf(force bool, g Goal) Goal {
	g.Forced = force
	g.Live = g.Live && !force
	return g
}

func (g *Goal) hasDeadline() bool { return g.Overtime > 0 }

// unconditional reports whether the clients of a goal have to leave even if they have nowhere to go.
func (g *Goal) unconditional() bool {
	return g.Forced || g.expelsClients() || g.Reason == reason.Shutdown
}

// expelsClients reports whether a goal is a kick, a ban or a revocation. Nobody waits for its clients to return.
func (g *Goal) expelsClients() bool { return g.Reason == reason.Kicked || g.Reason == reason.Revoked }

// selects reports whether a connection has to leave, and to which upstream its client would then go, or "" if that does not matter.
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
	// Misplaced is false if, for example, hashing keeps the client at its endpoint.
	if info.Upstream != g.Rebalance.Upstream || !c.Misplaced() {
		return "", false
	}
	destination, _ = c.Destination()
	staysInUpstream := destination == info.Upstream
	return destination, staysInUpstream
}
