package maintenance

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// The kinds of records in which a member describes itself. Their key is its name.
const (
	// kindRole says what a member is. Released versions have none.
	kindRole = "role"
	// kindEdge has the connections of an edge at drained endpoints. Commit 155e789 reads and writes it, and takes each member that has one for an edge.
	kindEdge = "edge"
	// kindEvicting says how many clients an edge evicts because of the latest share that was set by hand.
	kindEvicting = "moving"
)

const (
	// ownTTL is the lifetime of the records in which a member describes itself.
	ownTTL = time.Hour
	// leftInterval is the minimum time between two records of kind edge.
	leftInterval = 2 * time.Second
	// maxLeft is the number of endpoints that fit into a record of kind edge.
	maxLeft          = 28
	followersTimeout = 2 * time.Second
	// newMemberGrace is how long the role of a member may take to arrive after the member itself.
	newMemberGrace = 3 * time.Second
)

// Kinds returns the kinds of all shared records of maintenance.
func Kinds() []string { return append(intent.Kinds(), kindRole, kindEdge, kindEvicting) }

// Peers is the gossip cluster.
type Peers interface {
	// Members returns this process first, and then the members that have not left. It returns nil if this process is not a member.
	Members() []Member
	// Send passes a message to the [Coordinator.Receive] of a member. It does not wait, and the message may be lost.
	Send(member string, message []byte)
}

// Member is a member of gossip.
type Member struct {
	Name, Host string
	Dead       bool      // Gossip has declared it dead.
	Since      time.Time // When it was first seen, or declared dead.
	Announces  bool      // It announces endpoints.
	Forgotten  bool      // An operator has said that it is gone for good.
}

type roleValue struct {
	Edge    bool `json:"edge"`    // It has upstreams.
	Shares  bool `json:"shares"`  // It obeys the commands of other edges.
	Nodes   bool `json:"nodes"`   // Its version knows nodes.
	Groups  bool `json:"groups"`  // Its version knows kicks and bans of groups.
	Force   bool `json:"force"`   // Its version can force a move, and cancel a rebalance.
	Forget  bool `json:"forget"`  // Its version stops reporting a forgotten member.
	Find    bool `json:"find"`    // Its version responds to a search for a device.
	Fitness bool `json:"fitness"` // Its version reports its part of a [Fitness].

	NoDevices bool `json:"no_devices,omitempty"` // See [intent.View].
}

type edgeValue struct {
	Left map[string]int `json:"left,omitempty"` // By leftKey.
}

type evictingValue struct {
	Route   string `json:"route"` // The key of the share's record.
	Stamp   uint64 `json:"stamp"` // Its stamp.
	Clients int    `json:"clients"`
}

// role is what another member is to a drain.
type role uint8

const (
	reporting     role = iota // It is an edge that responds to queries.
	independent               // It is such an edge, but it does not share drains.
	released                  // It is an edge of a version without queries.
	presumedAgent             // It announces endpoints, and its version does not say whether it is an edge too.
	undecided                 // It has only just appeared.
)

type peer struct {
	Member
	role role
	left map[string]int // From its record of kind edge. It is nil without one.

	knowsNodes, knowsGroups, knowsForce, knowsFind, knowsFitness bool

	noDevices bool // It has upstreams only for hooks.
}

// followsCommands reports whether a member is alive, and is not known to ignore the commands of other edges.
func (p peer) followsCommands() bool { return !p.Dead && p.role != independent }

// isUnreachableEdge reports whether a member is dead to gossip, but may still serve clients.
func (p peer) isUnreachableEdge() bool { return p.Dead && !p.Forgotten && p.role != presumedAgent }

func containsPeer(peers []peer, name string) bool {
	return slices.ContainsFunc(peers, func(p peer) bool { return p.Name == name })
}

// shared returns the value of a shared record, as far as this version understands it.
func shared[T any](s *records.Store, kind, key string, now time.Time) (value T, found bool) {
	r, found := s.Get(kind, key, false, now)
	if !found || !r.Applies(now) {
		return value, false
	}
	_ = json.Unmarshal(r.Value, &value)
	return value, true
}

// publish tells the other members what this one is. An edge that shares commands also tells them how far it has got. c.mu is held.
func (c *Coordinator) publish(s *snapshot, now time.Time) {
	if !s.view.Member || c.frozen {
		return
	}
	members := c.o.Peers.Members()
	if len(members) == 0 {
		return
	}
	c.keepRolesOfDead(members, now)
	self := members[0].Name
	isEdge := len(s.view.Upstreams) > 0
	stated := roleValue{
		Edge: isEdge, Shares: s.view.Shared, NoDevices: s.view.NoDevices,
		Nodes: true, Groups: true, Force: true, Forget: true, Find: true, Fitness: true,
	}
	c.publishRecord(kindRole, self, stated, 0, now)
	followsCommands := isEdge && s.view.Shared
	if !followsCommands || s.process.Upgrading { // During an upgrade, the other process has some of the connections.
		return
	}
	c.publishRecord(kindEdge, self, leftOf(&s.state), leftInterval, now)
	for _, l := range s.view.Listeners {
		for _, r := range l.Routes {
			if r.Settable {
				c.publishFollowed(s, self, intent.Route{Listener: l.Name, Upstream: r.Upstream}, now)
			}
		}
	}
}

// publishFollowed tells the other edges, once for each command, that this edge has followed the shared share of a route and how many clients it evicts
// for that reason. c.mu is held.
func (c *Coordinator) publishFollowed(s *snapshot, self string, route intent.Route, now time.Time) {
	key := route.Key()
	share, found := c.o.Store.Get(intent.KindShare, key, false, now)
	if !found {
		return
	}
	alreadyPublished := c.followed[key] == share.Stamp
	if alreadyPublished {
		return
	}
	c.followed[key] = share.Stamp
	value := evictingValue{Route: key, Stamp: share.Stamp}
	eviction := s.reroute(route.Listener)
	beganInThisStep := eviction.Began.Equal(now)
	if beganInThisStep {
		value.Clients = eviction.Closed + eviction.Queued
	}
	c.publishRecord(kindEvicting, self, value, 0, now)
}

// publishRecord writes a record of this member if its value has changed, or if a third of its lifetime has passed. It does not write more often than at
// an interval.
func (c *Coordinator) publishRecord(kind, self string, value any, interval time.Duration, now time.Time) {
	data, _ := json.Marshal(value) // This cannot fail for these types.
	if r, found := c.o.Store.Get(kind, self, false, now); found {
		age := ownTTL - r.Until.Sub(now)
		tooSoon := age < interval
		upToDate := age < ownTTL/3 && bytes.Equal(r.Value, data)
		if tooSoon || upToDate {
			return
		}
	}
	_, err := c.o.Store.Write(records.Record{Kind: kind, Key: self, Value: data, Until: now.Add(ownTTL)}, now)
	c.complain(err)
}

// leftKey identifies an endpoint in a few bytes.
func leftKey(p intent.Place) string {
	return strconv.FormatUint(xxhash.Sum64String(p.Key())&(1<<32-1), 36)
}

// leftOf returns the connections at drained endpoints. If there are too many endpoints for a record, those with the fewest connections are left out.
func leftOf(s *intent.State) (v edgeValue) {
	drained := slicesx.Filter(s.Endpoints, func(e intent.EndpointState) bool { return e.Drain != nil })
	slices.SortStableFunc(drained, func(a, b intent.EndpointState) int { return cmp.Compare(b.Connections, a.Connections) })
	for _, e := range drained[:min(len(drained), maxLeft)] {
		if v.Left == nil {
			v.Left = make(map[string]int)
		}
		v.Left[leftKey(e.Place)] = e.Connections
	}
	return v
}

// AwaitFollowers returns how many other edges have followed the latest shared change of a share, and how many clients they evict. It waits until all have reported
// that, but not for long, because edges without the route never do.
func (c *Coordinator) AwaitFollowers(ctx context.Context, route intent.Route) (edges, clients int) {
	changed, stop := c.o.Store.Subscribe(kindEvicting)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, followersTimeout)
	defer cancel()
	for {
		edges, clients, all := c.followers(route, time.Now())
		if all || ctx.Err() != nil {
			return edges, clients
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// followers returns how many edges have followed the latest shared share of a route, and how many clients they evict. All is false while an edge that
// is expected to follow has not done so.
func (c *Coordinator) followers(route intent.Route, now time.Time) (edges, clients int, all bool) {
	share, found := c.o.Store.Get(intent.KindShare, route.Key(), false, now)
	if !found || !c.latest.Load().view.Shared {
		return 0, 0, true
	}
	all = true
	for _, p := range c.roster.peers(now) {
		published, _ := shared[evictingValue](c.o.Store, kindEvicting, p.Name, now)
		hasFollowed := published.Route == route.Key() && published.Stamp == share.Stamp
		expectedToFollow := p.followsCommands() && p.role != presumedAgent
		switch {
		case hasFollowed:
			edges++
			clients += published.Clients
		case expectedToFollow:
			all = false
		}
	}
	return edges, clients, all
}
