package maintenance

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/evict"
	"github.com/mqedge/mqedge/edge/intent"
)

// Drains is the response of /api/v1/drains: which edges a drain by hand affects, and what is drained now.
type Drains struct {
	On      string            `json:"on"`             // Where drains apply, for people. It is empty if this process is not a member of gossip.
	Edges   []string          `json:"edges"`          // Their hosts, this one first. It is empty if this process is not a member of gossip.
	Drained []DrainedEndpoint `json:"drained"`        // On this edge.
	Moves   []Move            `json:"moves"`          // Of this edge, for any reason.
	Live    []LiveMoves       `json:"live,omitempty"` // Of this edge, for each upstream with `move: live`.
}

// DrainedEndpoint is an endpoint that was drained by hand.
type DrainedEndpoint struct {
	Upstream    string     `json:"upstream"`
	Endpoint    string     `json:"endpoint"`
	Name        string     `json:"name,omitempty"`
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

// Move is a move of clients that has connections left, or is paused.
type Move struct {
	Reason    string  `json:"reason"`             // As in the access log.
	Listener  string  `json:"listener,omitempty"` // Of a changed share.
	Upstream  string  `json:"upstream,omitempty"`
	Endpoint  string  `json:"endpoint,omitempty"`
	Left      int     `json:"left"`
	Moved     int     `json:"moved"`
	Live      int     `json:"live,omitempty"` // Those of Moved that stayed connected.
	Remaining float64 `json:"remaining_seconds"`
	Paused    string  `json:"paused,omitempty"` // Why.
}

// Drains returns the drains that are in force here, and the moves.
func (c *Coordinator) Drains(now time.Time) Drains {
	if c.latest.Load().process.Upgrading && !c.o.Process().Upgrading {
		c.Step(now) // The latest step has seen only some of the connections.
	}
	s := cmp.Or(c.settled.Load(), c.latest.Load())
	d := Drains{On: scope(&s.view, false), Edges: []string{}, Drained: []DrainedEndpoint{}, Moves: []Move{}, Live: s.live}
	if members := c.o.Peers.Members(); len(members) > 0 {
		d.Edges = append(d.Edges, members[0].Host)
	}
	others := slices.DeleteFunc(c.peers(now), func(p peer) bool { return !s.view.Shared || p.Dead || p.left == nil || p.role == independent })
	for _, p := range others {
		d.Edges = append(d.Edges, p.Host)
	}
	for _, e := range s.state.Endpoints {
		if e.Drain == nil {
			continue
		}
		one := DrainedEndpoint{Upstream: e.Upstream, Endpoint: e.Address, Name: e.Name, Reason: e.Drain.Reason, Gone: e.Gone, Connections: int64(e.Connections), Elsewhere: []EdgeLoad{}}
		for _, p := range others {
			if n, published := p.left[leftKey(e.Place)]; published {
				one.Elsewhere = append(one.Elsewhere, EdgeLoad{p.Host, n})
			}
		}
		d.Drained = append(d.Drained, one)
	}
	slices.SortFunc(d.Drained, func(a, b DrainedEndpoint) int {
		return cmp.Or(strings.Compare(a.Upstream, b.Upstream), strings.Compare(a.Endpoint, b.Endpoint))
	})
	for _, m := range s.moves {
		if m.Queued > 0 || m.Paused != "" && m.Rebalance != nil && m.Rebalance.Rate == 0 {
			d.Moves = append(d.Moves, describe(m))
		}
	}
	return d
}

func describe(m evict.Status) Move {
	move := Move{Reason: m.Reason, Upstream: m.Place.Upstream, Endpoint: m.Place.Address, Left: m.Queued, Moved: m.Closed + m.Results.Moved, Live: m.Results.Moved, Remaining: m.Remaining.Seconds(), Paused: m.Paused}
	if m.Reroute != nil {
		move.Listener = m.Reroute.Listener
	}
	if m.Rebalance != nil {
		move.Upstream = m.Rebalance.Upstream
	}
	return move
}

// Shares says which shares of a listener were set by hand, and how far its clients have moved since the latest change.
type Shares struct {
	ByHand []ByHand   `json:"by_hand"`        // Never nil.
	Move   *ShareMove `json:"move,omitempty"` // Nil if no client had to move.
}

// ByHand is a share that was set by hand.
type ByHand struct {
	Route    string    `json:"route"` // Its conditions, as in the statistics of the listener.
	Upstream string    `json:"upstream"`
	InFile   float64   `json:"share_in_file"` // In percent. It applies again once it changes.
	By       string    `json:"by"`
	Since    time.Time `json:"since"`
}

// ShareMove is how far the clients of a listener have moved.
type ShareMove struct {
	Clients int       `json:"clients"` // To be moved.
	Moved   int       `json:"moved"`   // Of Clients.
	Began   time.Time `json:"began"`
	Over    float64   `json:"over_seconds"`
	Ended   bool      `json:"ended"`
	Waiting []string  `json:"waiting_for,omitempty"` // The upstreams for which the move is paused.
	Paused  string    `json:"paused,omitempty"`      // Why.
}

// Shares returns the shares of a listener, or nil if its routes have none and no client has moved.
func (c *Coordinator) Shares(listener string) *Shares {
	s := c.latest.Load()
	i := slices.IndexFunc(s.view.Listeners, func(l intent.Listener) bool { return l.Name == listener })
	if i < 0 {
		return nil
	}
	routes, shares := s.view.Listeners[i].Routes, &Shares{ByHand: []ByHand{}}
	for _, r := range routes {
		if set, found := s.state.Shares[intent.Route{Listener: listener, Upstream: r.Upstream}]; found && r.Settable {
			shares.ByHand = append(shares.ByHand, ByHand{r.Name, r.Upstream, float64(set.InFile) / 1000, set.By, set.Since})
		}
	}
	slices.SortFunc(shares.ByHand, func(a, b ByHand) int { return strings.Compare(a.Upstream, b.Upstream) })
	if m := s.reroute(listener); m.Closed+m.Queued > 0 {
		shares.Move = &ShareMove{m.Closed + m.Queued, m.Closed, m.Began, m.Over.Seconds(), m.Done, m.Waiting, m.Paused}
	}
	if len(routes) == 0 && shares.Move == nil {
		return nil
	}
	return shares
}

// reroute returns the latest move of a listener's shares. It is zero if there was none.
func (s *snapshot) reroute(listener string) evict.Status {
	for _, m := range s.moves {
		if m.Reroute != nil && m.Reroute.Listener == listener {
			return m
		}
	}
	return s.finished[listener]
}

func (s *snapshot) nameOf(p intent.Place) string {
	if i := slices.IndexFunc(s.state.Endpoints, func(e intent.EndpointState) bool { return e.Place == p }); i >= 0 {
		return s.state.Endpoints[i].Name
	}
	return ""
}
