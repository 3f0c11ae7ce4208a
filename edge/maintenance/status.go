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
	On        string            `json:"on"`             // Where drains apply, for people. It is empty if this process is not a member of gossip.
	Edges     []string          `json:"edges"`          // Their hosts, this one first. It is empty if this process is not a member of gossip.
	Drained   []DrainedEndpoint `json:"drained"`        // On this edge.
	Evictions []Eviction        `json:"moves"`          // Of this edge, for any reason.
	Live      []LiveMoves       `json:"live,omitempty"` // Of this edge, for each upstream with `move: live`.

	// These are the hosts of the edges that a shared command misses.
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
	Connections int64      `json:"connections"`    // Of this edge.
	Elsewhere   []EdgeLoad `json:"elsewhere"`      // Of the other edges that drain it, as they last published.
}

// EdgeLoad is how many clients an edge has at an endpoint.
type EdgeLoad struct {
	Edge        string `json:"edge"` // Its host.
	Connections int    `json:"connections"`
}

// Eviction describes an eviction that has connections left, or is paused.
type Eviction struct {
	Reason    string  `json:"reason"`             // As in the access log.
	Listener  string  `json:"listener,omitempty"` // Of a changed share.
	Upstream  string  `json:"upstream,omitempty"`
	Endpoint  string  `json:"endpoint,omitempty"`
	Left      int     `json:"left"`
	Evicted   int     `json:"moved"`
	Live      int     `json:"live,omitempty"` // Those of Evicted that stayed connected.
	Remaining float64 `json:"remaining_seconds"`
	Paused    string  `json:"paused,omitempty"`    // Why.
	WaitsFor  string  `json:"waits_for,omitempty"` // Why it takes longer than its time, although it is not paused.
	Remedy
}

// Drains returns the drains that are in force here, and the evictions.
func (c *Coordinator) Drains(now time.Time) Drains {
	upgradeJustEnded := c.latest.Load().process.Upgrading && !c.o.Process().Upgrading
	if upgradeJustEnded {
		c.Step(now) // The latest step has seen only some of the connections.
	}
	s := cmp.Or(c.settled.Load(), c.latest.Load())
	d := Drains{On: scope(&s.view, false), Edges: []string{}, Drained: []DrainedEndpoint{}, Evictions: []Eviction{}, Live: s.live}
	if members := c.o.Peers.Members(); len(members) > 0 {
		d.Edges = append(d.Edges, members[0].Host)
	}
	peers := c.roster.peers(now)
	d.Unreachable, d.Independent = missedEdges(peers, !s.view.NoDevices)
	others := slices.DeleteFunc(peers, func(p peer) bool {
		publishesDrains := p.followsCommands() && p.left != nil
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
			eviction := describe(e)
			eviction.Remedy = s.remedies[e.ID]
			d.Evictions = append(d.Evictions, eviction)
		}
	}
	return d
}

// missedEdges returns the hosts for [Drains].Unreachable and Independent.
func missedEdges(peers []peer, servesDevices bool) (unreachable, notSharing []string) {
	for _, p := range peers {
		switch {
		case servesDevices && p.noDevices: // An agent that serves hooks has none of the devices that this edge's commands concern.
		case p.isUnreachableEdge():
			unreachable = append(unreachable, p.Host)
		case p.role == independent && !p.Dead:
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
		if n, published := p.left[leftKey(e.Place)]; published {
			drained.Elsewhere = append(drained.Elsewhere, EdgeLoad{p.Host, n})
		}
	}
	return drained
}

// isManualRebalance reports whether an eviction is a rebalance that a command has begun. Only automatic rebalancing has a rate.
func isManualRebalance(e evict.Status) bool { return e.Rebalance != nil && e.Rebalance.Rate == 0 }

func describe(e evict.Status) Eviction {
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

// Shares says which shares of a listener were set by hand, and how far the eviction of its clients is since the latest change.
type Shares struct {
	ByHand   []ByHand       `json:"by_hand"`        // Never nil.
	Eviction *ShareEviction `json:"move,omitempty"` // Nil if no client had to leave.
}

// ByHand is a share that was set by hand.
type ByHand struct {
	Route    string    `json:"route"` // Its conditions, as in the statistics of the listener.
	Upstream string    `json:"upstream"`
	InFile   float64   `json:"share_in_file"` // In percent. It applies again once it changes.
	By       string    `json:"by"`
	Since    time.Time `json:"since"`
}

// ShareEviction is the progress of the eviction that a changed share has caused.
type ShareEviction struct {
	Clients int       `json:"clients"` // To be evicted.
	Evicted int       `json:"moved"`   // Of Clients.
	Began   time.Time `json:"began"`
	Over    float64   `json:"over_seconds"`
	Ended   bool      `json:"ended"`
	Waiting []string  `json:"waiting_for,omitempty"` // The upstreams for which the eviction is paused.
	Paused  string    `json:"paused,omitempty"`      // Why.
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
			shares.ByHand = append(shares.ByHand, ByHand{r.Name, r.Upstream, float64(set.InFile) / 1000, set.By, set.Since})
		}
	}
	slices.SortFunc(shares.ByHand, func(a, b ByHand) int { return strings.Compare(a.Upstream, b.Upstream) })
	if e := s.reroute(listener); e.Closed+e.Queued > 0 {
		shares.Eviction = &ShareEviction{e.Closed + e.Queued, e.Closed, e.Began, e.Over.Seconds(), e.Done, e.Waiting, e.Paused, s.remedies[e.ID]}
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

// reroute returns the latest eviction of a listener's shares. It is zero if there was none.
func (s *snapshot) reroute(listener string) evict.Status {
	for _, e := range s.evictions {
		if e.Reroute != nil && e.Reroute.Listener == listener {
			return e
		}
	}
	return s.finished[listener]
}

// endpointAt returns the endpoint at a place with its names, or only the place if the snapshot has no endpoint there.
func (s *snapshot) endpointAt(p intent.Place) intent.EndpointState {
	if i := slices.IndexFunc(s.state.Endpoints, func(e intent.EndpointState) bool { return e.Place == p }); i >= 0 {
		return s.state.Endpoints[i]
	}
	return intent.EndpointState{Place: p}
}
