package maintenance

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// Drains is the response of /api/v1/drains: which edges a drain by hand affects, and what is drained now.
type Drains struct {
	On        string            `json:"on"`             // Which edges a drain affects, in human-readable form. Empty without gossip.
	Edges     []string          `json:"edges"`          // The hosts of those edges, this one first. Empty without gossip.
	Drained   []DrainedEndpoint `json:"drained"`        // This edge's drained endpoints.
	Evictions []Eviction        `json:"moves"`          // This edge's evictions, whatever has caused them.
	Live      []LiveMoves       `json:"live,omitempty"` // This edge's totals for each upstream with `move: live`.

	// These are the hosts of the edges that a command for all edges does not reach.
	Unreachable []string `json:"unreachable,omitempty"` // Gossip has declared them dead, and they are not forgotten.
	Independent []string `json:"independent,omitempty"` // They do not share drains.
}

// DrainedEndpoint is an endpoint that was drained by hand.
type DrainedEndpoint struct {
	Upstream    string     `json:"upstream"`
	Endpoint    string     `json:"endpoint"`
	Name        string     `json:"name,omitempty"`
	Node        string     `json:"node,omitempty"`
	Reason      string     `json:"reason"`
	Gone        bool       `json:"gone,omitempty"` // No upstream has the endpoint now. The drain applies again if it returns.
	Connections int64      `json:"connections"`    // This edge's connections to the endpoint.
	Elsewhere   []EdgeLoad `json:"elsewhere"`      // The counts that the other edges last published for it.
}

// EdgeLoad is how many clients an edge has at an endpoint.
type EdgeLoad struct {
	Edge        string `json:"edge"` // Its host.
	Connections int    `json:"connections"`
}

// Eviction describes an eviction that has connections left, or is paused.
type Eviction struct {
	Reason    string  `json:"reason"`             // As in the access log.
	Listener  string  `json:"listener,omitempty"` // Set if a changed share has caused the eviction.
	Upstream  string  `json:"upstream,omitempty"`
	Endpoint  string  `json:"endpoint,omitempty"`
	Left      int     `json:"left"` // The clients that are still to be evicted.
	Evicted   int     `json:"moved"`
	Live      int     `json:"live,omitempty"` // Those of Evicted that stayed connected.
	Remaining float64 `json:"remaining_seconds"`
	Paused    string  `json:"paused,omitempty"`    // Why the eviction is paused.
	WaitsFor  string  `json:"waits_for,omitempty"` // Why it takes longer than planned, although it is not paused.
	Remedy
}

// Drains returns the drains that are in force here, and the evictions.
func (c *Coordinator) Drains(now time.Time) Drains {
	// In an upgrade of mqedge, two processes split the connections, so a snapshot from that time undercounts them. Prefer any other
	// snapshot, and take a fresh one with Step once the upgrade is over.
	upgradeJustEnded := c.latest.Load().process.Upgrading && !c.o.Process().Upgrading
	if upgradeJustEnded {
		c.Step(now)
	}
	s := cmp.Or(c.latestOutsideUpgrade.Load(), c.latest.Load())
	const local = false // Describe a command without --local.
	d := Drains{On: describeScope(&s.view, local), Edges: []string{}, Drained: []DrainedEndpoint{}, Evictions: []Eviction{}, Live: s.live}
	if members := c.o.Peers.Members(); len(members) > 0 {
		d.Edges = append(d.Edges, members[0].Host)
	}
	peers := c.roster.peers(now)
	hasMQTTClients := !s.view.NoDevices
	d.Unreachable, d.Independent = unreachedEdges(peers, hasMQTTClients)
	others := slices.DeleteFunc(peers, func(p peer) bool {
		publishesDrains := p.role == cooperatingEdge && !p.Dead
		return !s.view.Shared || !publishesDrains
	})
	for _, p := range others {
		d.Edges = append(d.Edges, p.Host)
	}
	for _, e := range s.state.Endpoints {
		if e.Drain != nil {
			d.Drained = append(d.Drained, describeDrained(e, others))
		}
	}
	slices.SortFunc(d.Drained, func(a, b DrainedEndpoint) int {
		return cmp.Or(strings.Compare(a.Upstream, b.Upstream), strings.Compare(a.Endpoint, b.Endpoint))
	})
	for _, e := range s.evictions {
		pausedManualRebalance := e.Paused != "" && isManualRebalance(e)
		if e.Queued > 0 || pausedManualRebalance {
			eviction := describeEviction(e)
			eviction.Remedy = s.remedies[e.ID]
			d.Evictions = append(d.Evictions, eviction)
		}
	}
	return d
}

// unreachedEdges returns the hosts for [Drains].Unreachable and Independent.
func unreachedEdges(peers []peer, ownHasMQTTClients bool) (unreachable, notSharing []string) {
	for _, p := range peers {
		if !p.servesSameKind(ownHasMQTTClients) {
			continue
		}
		switch {
		case p.isUnreachableEdge():
			unreachable = append(unreachable, p.Host)
		case p.role == independentEdge && !p.Dead:
			notSharing = append(notSharing, p.Host)
		}
	}
	return unreachable, notSharing
}

// describeDrained describes a drained endpoint, with the connections that the other edges have published for it.
func describeDrained(e intent.EndpointState, others []peer) DrainedEndpoint {
	drained := DrainedEndpoint{
		Upstream: e.Upstream, Endpoint: e.Address, Name: e.Name, Node: e.Node,
		Reason: e.Drain.Reason, Gone: e.Gone, Connections: int64(e.Connections), Elsewhere: []EdgeLoad{},
	}
	for _, p := range others {
		if n, published := p.remaining[endpointHash(e.Place)]; published {
			drained.Elsewhere = append(drained.Elsewhere, EdgeLoad{Edge: p.Host, Connections: n})
		}
	}
	return drained
}

// isManualRebalance reports whether an eviction is a rebalance that a command has begun. Only automatic rebalancing has a rate.
func isManualRebalance(e evict.Status) bool { return e.Rebalance != nil && e.Rebalance.Rate == 0 }

func describeEviction(e evict.Status) Eviction {
	eviction := Eviction{
		Reason: e.Reason, Upstream: e.Place.Upstream, Endpoint: e.Place.Address,
		Left: e.Queued, Evicted: e.Closed + e.Results.Moved, Live: e.Results.Moved,
		Remaining: e.Remaining.Seconds(), Paused: e.Paused, WaitsFor: e.WaitsFor,
	}
	if e.Reroute != nil {
		eviction.Listener = e.Reroute.Listener
	}
	if e.Rebalance != nil {
		eviction.Upstream = e.Rebalance.Upstream
	}
	return eviction
}

// Shares lists the shares of a listener that `mqedge route` has set, and the progress of the eviction that the latest change has caused.
// A share is the percentage of clients that a route sends to its upstream.
type Shares struct {
	ByHand   []ByHand       `json:"by_hand"`        // Never nil.
	Eviction *ShareEviction `json:"move,omitempty"` // Nil if no client had to leave.
}

// ByHand is a share that was set by hand.
type ByHand struct {
	Route    string    `json:"route"` // Its conditions, as in the statistics of the listener.
	Upstream string    `json:"upstream"`
	InFile   float64   `json:"share_in_file"` // The configured share, in percent. Changing it ends the manual share.
	By       string    `json:"by"`
	Since    time.Time `json:"since"`
}

// ShareEviction is the progress of the eviction that a changed share has caused.
type ShareEviction struct {
	Clients int       `json:"clients"` // All clients to evict, including Evicted.
	Evicted int       `json:"moved"`   // The clients evicted so far.
	Began   time.Time `json:"began"`
	Over    float64   `json:"over_seconds"`
	Ended   bool      `json:"ended"`
	Waiting []string  `json:"waiting_for,omitempty"` // The upstreams for which the eviction is paused.
	Paused  string    `json:"paused,omitempty"`      // Why the eviction is paused.
	Remedy
}

// Shares returns the shares of a listener, or nil if its routes have none and no client was evicted.
func (c *Coordinator) Shares(listener string) *Shares {
	s := c.latest.Load()
	i := slices.IndexFunc(s.view.Listeners, func(l intent.Listener) bool { return l.Name == listener })
	if i < 0 {
		return nil
	}
	routes := s.view.Listeners[i].Routes
	shares := &Shares{ByHand: []ByHand{}}
	for _, r := range routes {
		if set, found := s.state.Shares[intent.Route{Listener: listener, Upstream: r.Upstream}]; found && r.Settable {
			shares.ByHand = append(shares.ByHand, ByHand{
				Route: r.Name, Upstream: r.Upstream, InFile: float64(set.InFile) / 1000, By: set.By, Since: set.Since,
			})
		}
	}
	slices.SortFunc(shares.ByHand, func(a, b ByHand) int { return strings.Compare(a.Upstream, b.Upstream) })
	if e := s.latestReroute(listener); e.Closed+e.Queued > 0 {
		shares.Eviction = &ShareEviction{ // A reroute never moves clients live.
			Clients: e.Closed + e.Queued, Evicted: e.Closed, Began: e.Began, Over: e.Over.Seconds(), Ended: e.Done,
			Waiting: e.Waiting, Paused: e.Paused, Remedy: s.remedies[e.ID],
		}
	}
	if len(routes) == 0 && shares.Eviction == nil {
		return nil
	}
	return shares
}

// eviction returns the eviction with this ID. It is zero if there is none.
func (s *snapshot) eviction(id string) evict.Status {
	for _, e := range s.evictions {
		if e.ID == id {
			return e
		}
	}
	return evict.Status{}
}

// latestReroute returns the latest eviction that a change of a listener's shares has caused. It is zero if there was none.
func (s *snapshot) latestReroute(listener string) evict.Status {
	for _, e := range s.evictions {
		if e.Reroute != nil && e.Reroute.Listener == listener {
			return e
		}
	}
	return s.finishedReroutes[listener]
}

// endpointAt returns the endpoint at a place with its names, or only the place if the snapshot has no endpoint there.
func (s *snapshot) endpointAt(p intent.Place) intent.EndpointState {
	if i := slices.IndexFunc(s.state.Endpoints, func(e intent.EndpointState) bool { return e.Place == p }); i >= 0 {
		return s.state.Endpoints[i]
	}
	return intent.EndpointState{Place: p}
}
