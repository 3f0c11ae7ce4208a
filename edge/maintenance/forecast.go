package maintenance

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/evict"
	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// forecastTimeout is how long the other edges may take to count their clients. It is shorter than the time limit of the commands.
const forecastTimeout = 3 * time.Second

// Forecast is what a drain would do to the clients of all edges that it concerns.
type Forecast struct {
	Change
	Clients
	// Gains lacks the clients of GainsUnknown, which are the hosts of edges whose version does not report them.
	Gains        Gains    `json:"gains"`
	GainsUnknown []string `json:"gains_unknown,omitempty"`
	// Edges has this edge first, and then the others that the drain concerns.
	Edges []EdgeForecast `json:"edges"`
	// These are as in [Progress].
	Alone          bool     `json:"alone"`
	Uncounted      []string `json:"uncounted"`
	PresumedAgents []string `json:"presumed_agents,omitempty"`
}

// EdgeForecast is the part of one edge. Its numbers are complete only if its state is [Complete].
type EdgeForecast struct {
	Edge  string      `json:"edge"` // Its host. It is empty without gossip.
	State ReportState `json:"state"`
	Clients
	Gains *Gains `json:"gains,omitempty"` // Nil if the edge has not reported them.
}

// Gains counts the reconnecting clients that each key of live_move would let move live. A client is counted once, for the first key that suffices.
type Gains struct {
	Grace         int `json:"grace"`
	Translate     int `json:"translate"`
	SessionExpiry int `json:"session_expiry"` // Together with translate.
}

func (g Gains) plus(other Gains) Gains {
	return Gains{g.Grace + other.Grace, g.Translate + other.Translate, g.SessionExpiry + other.SessionExpiry}
}

// Clients counts the clients of some endpoints by how they leave them.
type Clients struct {
	Live      int `json:"live"`
	Reconnect int `json:"reconnect"`
	// Reasons divides Reconnect. The clients with the reason [served.NotEnabled] are those that `move: live` would keep connected.
	Reasons map[string]int `json:"reasons,omitempty"`
}

// add counts clients that have an obstacle, or none if it is empty.
func (c *Clients) add(obstacle string, n int) {
	if obstacle == "" {
		c.Live += n
		return
	}
	if c.Reasons == nil {
		c.Reasons = make(map[string]int)
	}
	c.Reconnect += n
	c.Reasons[obstacle] += n
}

func (c *Clients) addAll(live int, byObstacle map[string]int) {
	c.Live += live
	for obstacle, n := range byObstacle {
		c.add(obstacle, n)
	}
}

// forecastRequest asks an edge to count the clients of a target.
type forecastRequest struct {
	ID     uint64        `json:"id"`
	Target intent.Target `json:"target"`
}

type forecastResponse struct {
	ID uint64 `json:"id"` // That of the request.
	EdgeForecast
}

// Forecast returns what [Coordinator.Drain] would do to the clients, and changes nothing. It waits for the other edges, but not for long.
func (c *Coordinator) Forecast(ctx context.Context, t intent.Target, local bool, now time.Time) (Forecast, error) {
	c.mu.Lock()
	b := c.book(now)
	t, change, err := find(b, t)
	c.mu.Unlock()
	if err != nil {
		return Forecast{}, err
	}
	change.On = scope(&b.View, local)
	f := Forecast{Change: change, Edges: []EdgeForecast{c.countClients(t, now)}, Alone: !b.View.Member, Uncounted: []string{}}
	if members := c.o.Peers.Members(); len(members) > 0 {
		f.Edges[0].Edge = members[0].Host
	}
	var asked []peer
	for _, p := range c.peers(now) {
		switch {
		case p.role == presumedAgent:
			if !p.Dead && !local {
				f.PresumedAgents = append(f.PresumedAgents, p.Host)
			}
		case local || !b.View.Shared || p.Dead || p.role == independent:
			f.Uncounted = append(f.Uncounted, p.Host)
		case p.role == released:
			f.Edges = append(f.Edges, EdgeForecast{Edge: p.Host, State: TooOld})
		default:
			asked = append(asked, p)
		}
	}
	f.Edges = append(f.Edges, c.askForecasts(ctx, t, asked)...)
	for _, e := range f.Edges {
		if f.addAll(e.Live, e.Reasons); e.Gains != nil {
			f.Gains = f.Gains.plus(*e.Gains)
		} else if e.Reconnect > 0 {
			f.GainsUnknown = append(f.GainsUnknown, e.Edge)
		}
	}
	return f, nil
}

// askForecasts returns a part for each of the peers, also for those that do not respond.
func (c *Coordinator) askForecasts(ctx context.Context, t intent.Target, peers []peer) []EdgeForecast {
	type request struct {
		peer   int
		target intent.Target
	}
	open := make(map[uint64]request) // By ID.
	c.mu.Lock()
	for i, p := range peers {
		for _, target := range targetsFor(p, &c.latest.Load().state, t) {
			open[c.o.Random.Uint64()] = request{i, target}
		}
	}
	responses := make(chan forecastResponse, len(open))
	for id := range open {
		c.exchange.forecasts[id] = responses
	}
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		maps.DeleteFunc(c.exchange.forecasts, func(_ uint64, to chan<- forecastResponse) bool { return to == responses })
	}()
	parts := make([]EdgeForecast, len(peers))
	for i, p := range peers {
		parts[i] = EdgeForecast{Edge: p.Host, State: Complete}
	}
	for id, r := range open {
		c.send(peers[r.peer].Name, message{Count: &forecastRequest{id, r.target}})
	}
	ctx, cancel := context.WithTimeout(ctx, forecastTimeout)
	defer cancel()
	for len(open) > 0 {
		select {
		case r := <-responses:
			if asked, found := open[r.ID]; found {
				delete(open, r.ID)
				parts[asked.peer].merge(r.EdgeForecast)
			}
		case <-ctx.Done():
			for _, r := range open {
				parts[r.peer].State = Silent
			}
			return parts
		}
	}
	return parts
}

// merge adds the response about one of the targets.
func (e *EdgeForecast) merge(r EdgeForecast) {
	e.addAll(r.Live, r.Reasons)
	if r.Gains != nil {
		e.Gains = new(cmp.Or(e.Gains, &Gains{}).plus(*r.Gains))
	}
	if r.State != Complete {
		e.State = r.State
	}
}

// takeForecast passes the response of another edge to the command that waits for it. c.mu is held.
func (c *Coordinator) takeForecast(r forecastResponse) {
	select {
	case c.exchange.forecasts[r.ID] <- r:
	default: // The command has given up.
	}
}

// countClients returns the part of this edge. It visits the connections without the lock, so that no eviction has to wait.
func (c *Coordinator) countClients(t intent.Target, now time.Time) EdgeForecast {
	c.mu.Lock()
	state, process, conns := c.book(now).Desired(), c.o.Process(), c.o.Path.Conns()
	part := EdgeForecast{State: Complete}
	if !c.configured || c.frozen || process.Upgrading || process.Predecessor {
		part.State = Upgrading
	}
	type origin struct {
		obstacle     string // That of all its clients, or "".
		endsSessions bool
	}
	origins, emptied := make(map[intent.Place]origin), state.EmptiedBy(t)
	for _, e := range state.Of(t) {
		obstacle, endsSessions := c.reconciler.Origin(e.Place, now)
		switch {
		case e.Outside:
			obstacle = reason.OutsideCluster
		case e.Down, e.Failing:
			obstacle = reason.EndpointDown
		case slices.Contains(emptied, e.Upstream):
			obstacle = served.NoEndpoint
		case !c.o.Path.MovesLive(e.Upstream):
			obstacle = served.NotEnabled
		}
		origins[e.Place] = origin{obstacle, endsSessions}
	}
	c.mu.Unlock()
	var remedies [served.SessionExpiry + 1]int
	for conn := range conns {
		i := conn.Info()
		from, concerned := origins[intent.Place{Upstream: i.Upstream, Address: i.Endpoint}]
		if !concerned || i.State != served.Open {
			continue
		}
		destination, _ := conn.Destination()
		own, prospect := evict.Obstacle(conn, &i, destination), conn.Prospect()
		if own == "" && prospect.Transient && from.endsSessions {
			own = served.SessionEnded
		}
		part.add(cmp.Or(own, from.obstacle), 1)
		if own != "" && destination == i.Upstream && (from.obstacle == "" || from.obstacle == served.NotEnabled) {
			remedies[prospect.Remedy]++
		}
	}
	part.Gains = &Gains{remedies[served.Grace], remedies[served.Translate], remedies[served.SessionExpiry]}
	return part
}
