package maintenance

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Independent is the state of an edge that a drain on this edge would not reach, because one of the two does not share drains.
const Independent ReportState = "independent"

// UnknownEdges stands for the other edges in a report of an edge that has failed to join them.
const UnknownEdges = "gossip.join"

// Fitness is what the checks of all edges say about a target and about the other endpoints. It has only facts: commands decide from them
// whether to drain or enable, and no edge acts on them.
type Fitness struct {
	Node string `json:"node,omitempty"` // The full name, if the target is a node.
	// Edges has this edge first, and then the others that a drain of the target concerns.
	Edges []EdgeFitness `json:"edges"`
	Alone bool          `json:"alone"` // As in [Progress].
}

// EdgeFitness is the part of one edge. It has endpoints only if its state is [Complete].
type EdgeFitness struct {
	Edge      string            `json:"edge"` // Its host. It is empty without gossip.
	State     ReportState       `json:"state"`
	Endpoints []EndpointFitness `json:"endpoints,omitempty"`
}

// EndpointFitness is what one edge knows about an endpoint. Edges send it to each other, so its JSON must stay compatible.
type EndpointFitness struct {
	Endpoint
	Targeted bool `json:"targeted,omitempty"` // It belongs to the target of the request.
	Doubtful bool `json:"doubtful,omitempty"` // As in [Change].
	Devices  bool `json:"devices,omitempty"`  // Its upstream may have MQTT clients.
	Backup   bool `json:"backup,omitempty"`
	Drained  bool `json:"drained,omitempty"` // By a command.
	Gone     bool `json:"gone,omitempty"`    // It has left its upstream, and only its drain remembers it.
	Down     bool `json:"down,omitempty"`
	// Unobserved is set unless the edge keeps a connection to it or to its node, and so would notice at once that it has stopped.
	Unobserved bool `json:"unobserved,omitempty"`
	Probed     bool `json:"probed,omitempty"` // It has an active check.
	// PassedAgo is the time since the latest probe began. It is 0 unless that probe has passed.
	PassedAgo float64 `json:"passed_ago_seconds,omitempty"`
	// Fault says what is wrong with it or with the hooks of its node, or is empty. A drain by a command is no fault.
	Fault string `json:"fault,omitempty"`
	// Delivery is nil unless a delivery check covers its node.
	Delivery *delivery.NodeState `json:"delivery,omitempty"`
}

// Fitness asks all edges about their endpoints, and changes nothing. It waits for them, but not for long. Unlike a forecast, it visits no
// connections, so it can be called twice a second.
func (x *Exchange) Fitness(ctx context.Context, t intent.Target, local bool, now time.Time) (Fitness, error) {
	here := x.own.desired(now)
	t, err := here.state.Find(t)
	if err != nil {
		return Fitness{}, err
	}
	own := x.ownFitness(t, now)
	own.Edge = x.roster.ownHost()
	f := Fitness{Node: t.Node, Edges: []EdgeFitness{own}, Alone: !here.view.Member}
	if local || own.State != Complete {
		return f, nil
	}
	servesDevices := slices.ContainsFunc(own.Endpoints, func(e EndpointFitness) bool { return e.Targeted && e.Devices })
	others := slicesx.Filter(x.roster.peers(now), func(p peer) bool { return p.hasSay(&here.view, servesDevices) })
	f.Edges = append(f.Edges, x.askFitness(ctx, t, others, here.view.Shared)...)
	return f, nil
}

// hasSay reports whether the checks of a member count for a target. Those of an agent count only for hook servers. As in [missedEdges], an
// edge with devices does not miss the agents that its commands do not reach.
func (p peer) hasSay(own *intent.View, targetServesDevices bool) bool {
	switch {
	case p.Forgotten, p.role == presumedAgent:
		return false
	case !p.noDevices, own.NoDevices:
		return true
	}
	return !targetServesDevices && own.Shared && p.followsCommands()
}

// askFitness returns a part for each of the peers, also for those that cannot be asked or do not respond.
func (x *Exchange) askFitness(ctx context.Context, t intent.Target, peers []peer, sharesDrains bool) []EdgeFitness {
	parts := make([]EdgeFitness, len(peers))
	var members []string
	var asked []*EdgeFitness
	self := x.roster.ownHost()
	for i, p := range peers {
		parts[i].Edge = distinctName(p, self, peers)
		switch {
		case p.Dead:
			parts[i].State = Unreachable
		case p.role == undecided: // It may yet turn out to be an agent.
			parts[i].State = Silent
		case !sharesDrains, p.role == independent:
			parts[i].State = Independent
		case !p.knowsFitness:
			parts[i].State = TooOld
		default:
			members, asked = append(members, p.Name), append(asked, &parts[i])
		}
	}
	request := func(_ int, id uint64) message { return message{Fitness: &forecastRequest{id, t}} }
	for i, r := range x.askAll(ctx, members, request) {
		asked[i].State, asked[i].Endpoints = cmp.Or(r.State, Silent), r.Fitness
	}
	return parts
}

func (x *Exchange) serveFitness(r *forecastRequest, now time.Time) *forecastResponse {
	own := x.ownFitness(r.Target, now)
	return &forecastResponse{ID: r.ID, EdgeForecast: EdgeForecast{State: own.State}, Fitness: own.Endpoints}
}

// ownFitness returns the part of this edge.
func (x *Exchange) ownFitness(t intent.Target, now time.Time) EdgeFitness {
	here := x.own.desired(now)
	if !here.inCharge {
		return EdgeFitness{State: Upgrading}
	}
	state := here.state
	means := state.Drains.Means(t)
	doubtful := endpointsOf(state.Doubtful(t))
	var endpoints []EndpointFitness
	for _, e := range state.Endpoints {
		one := Endpoint{e.Upstream, e.Address, e.Name, e.Node}
		endpoints = append(endpoints, EndpointFitness{
			Endpoint: one, Targeted: means(e.Subject()), Doubtful: slices.Contains(doubtful, one), Drained: e.Drain != nil, Gone: e.Gone,
		})
	}
	endpoints, known := x.addChecks(endpoints)
	if !known {
		return EdgeFitness{State: Upgrading}
	}
	return EdgeFitness{State: Complete, Endpoints: endpoints}
}
