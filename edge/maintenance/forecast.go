package maintenance

import (
	"cmp"
	"context"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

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
	// Doubtful is as in [Change]. Older versions do not report it.
	Doubtful []Endpoint `json:"doubtful,omitempty"`
}

// Gains counts the reconnecting clients that each key of live_move would let move live. A client is counted once, for the first key that suffices.
type Gains struct {
	Grace         int `json:"grace"`
	Translate     int `json:"translate"`
	SessionExpiry int `json:"session_expiry"` // Together with translate.
	// AfterReconnect counts the clients that connected before their key was set. Older versions do not report it.
	AfterReconnect int `json:"after_reconnect"`

	// Terminate counts the WebSocket clients that websocket.terminate would let move live. Some of them may be counted in Grace as well, because
	// either key suffices. TerminateAndTranslate counts those that also need translate, and session_expiry if their sessions are persistent.
	// Older versions report neither.
	Terminate             int `json:"terminate"`
	TerminateAndTranslate int `json:"terminate_and_translate"`
}

func (g Gains) plus(other Gains) Gains {
	g.Grace += other.Grace
	g.Translate += other.Translate
	g.SessionExpiry += other.SessionExpiry
	g.AfterReconnect += other.AfterReconnect
	g.Terminate += other.Terminate
	g.TerminateAndTranslate += other.TerminateAndTranslate
	return g
}

// count adds a client that has to reconnect from an endpoint.
func (g *Gains) count(p served.Prospect, from origin) {
	switch p.Remedy {
	case served.Grace:
		g.Grace++
	case served.Translate:
		g.Translate++
	case served.SessionExpiry:
		g.SessionExpiry++
	case served.Reconnect:
		g.AfterReconnect++
	}
	switch {
	case p.Termination == served.TerminationSuffices, p.Termination == served.TerminationMakesTransient && !from.endsSessions:
		g.Terminate++
	case p.Termination == served.TerminationNeedsKeys:
		g.TerminateAndTranslate++
	}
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

// forecastRequest asks an edge to count the clients of a target, or for its part of a [Fitness].
type forecastRequest struct {
	ID     uint64        `json:"id"`
	Target intent.Target `json:"target"`
}

type forecastResponse struct {
	ID uint64 `json:"id"` // That of the request.
	EdgeForecast
	Matching int     `json:"matching,omitempty"` // For a [kickRequest].
	Device   *Device `json:"device,omitempty"`   // For a [findRequest].

	Fitness []EndpointFitness `json:"fitness,omitempty"`
}

// Forecast returns what [Coordinator.Drain] would do to the clients, and changes nothing. It waits for the other edges, but not for long.
func (x *Exchange) Forecast(ctx context.Context, t intent.Target, local bool, now time.Time) (Forecast, error) {
	here := x.own.desired(now)
	t, change, err := find(here.state, t)
	if err != nil {
		return Forecast{}, err
	}
	change.On = scope(&here.view, local)
	a := x.roster.audienceOf(&here.view, local, now)
	f := Forecast{Change: change, Edges: []EdgeForecast{x.countClients(t, now)}, Alone: !here.view.Member, Uncounted: a.uncounted, PresumedAgents: a.presumedAgents}
	f.Edges[0].Edge = a.self
	var asked []peer
	for _, p := range a.edges {
		if p.role == released {
			f.Edges = append(f.Edges, EdgeForecast{Edge: p.Host, State: TooOld})
		} else {
			asked = append(asked, p)
		}
	}
	f.Edges = append(f.Edges, x.askForecasts(ctx, t, asked)...)
	for _, e := range f.Edges {
		f.addAll(e.Live, e.Reasons)
		if e.Gains != nil {
			f.Gains = f.Gains.plus(*e.Gains)
		} else if e.Reconnect > 0 {
			f.GainsUnknown = append(f.GainsUnknown, e.Edge)
		}
	}
	return f, nil
}

// askForecasts returns a part for each of the peers, also for those that do not respond.
func (x *Exchange) askForecasts(ctx context.Context, t intent.Target, peers []peer) []EdgeForecast {
	var members []string
	var targets []intent.Target
	var owners []int // The index of each request's peer.
	parts := make([]EdgeForecast, len(peers))
	for i, p := range peers {
		parts[i] = EdgeForecast{Edge: p.Host, State: Complete}
		for _, target := range targetsFor(p, &x.own.lastStep().state, t) {
			members = append(members, p.Name)
			targets = append(targets, target)
			owners = append(owners, i)
		}
	}
	request := func(i int, id uint64) message { return message{Count: &forecastRequest{id, targets[i]}} }
	for i, r := range x.askAll(ctx, members, request) {
		parts[owners[i]].merge(r.EdgeForecast)
	}
	return parts
}

// merge adds the response about one of the targets. The edge is complete only if all its responses are, and silent if one of them is missing.
func (e *EdgeForecast) merge(r EdgeForecast) {
	e.addAll(r.Live, r.Reasons)
	e.Doubtful = append(e.Doubtful, r.Doubtful...)
	if r.Gains != nil {
		sum := *r.Gains
		if e.Gains != nil {
			sum = sum.plus(*e.Gains)
		}
		e.Gains = &sum
	}
	if r.State != Complete && e.State != Silent {
		e.State = r.State
	}
}

// countClients returns the part of this edge.
func (x *Exchange) countClients(t intent.Target, now time.Time) EdgeForecast {
	drain := x.own.simulateDrain(t, now)
	part := EdgeForecast{State: drain.state, Doubtful: drain.doubtful, Gains: new(Gains)}
	for conn := range drain.conns {
		info := conn.Info()
		from, concerned := drain.origins[intent.Place{Upstream: info.Upstream, Address: info.Endpoint}]
		if !concerned || info.State != served.Open {
			continue
		}
		destination, _ := conn.Destination()
		clientObstacle := evict.Obstacle(conn, &info, destination)
		prospect := conn.Prospect()
		takeoverEndsSession := prospect.Transient && from.endsSessions
		if clientObstacle == "" && takeoverEndsSession {
			clientObstacle = served.SessionEnded
		}
		part.add(cmp.Or(clientObstacle, from.obstacle), 1)

		// A key of live_move helps a client only if nothing else would keep it from moving once its upstream has `move: live`.
		staysInUpstream := destination == info.Upstream
		if clientObstacle != "" && staysInUpstream && from.couldMoveLive() {
			part.Gains.count(prospect, from)
		}
	}
	return part
}

// origin is what an endpoint means for the live moves of the clients that leave it.
type origin struct {
	obstacle     string // What keeps all its clients from moving live, or "".
	endsSessions bool   // Its node ends a session with expiry 0 at a takeover.
}

// couldMoveLive reports whether the clients of the endpoint can move live, or could if their upstream had `move: live`.
func (o origin) couldMoveLive() bool { return o.obstacle == "" || o.obstacle == served.NotEnabled }
