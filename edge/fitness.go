package edge

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/slicesx"
)

func (c *control) Fitness(ctx context.Context, t intent.Target, local bool) (maintenance.Fitness, error) {
	f, err := c.maintenance.Exchange().Fitness(ctx, t, local, time.Now())
	if node := c.current.node(); node != nil && !local && hasFailedToJoin(node) {
		f.Edges = append(f.Edges, maintenance.EdgeFitness{Edge: maintenance.UnknownEdges, State: maintenance.Unreachable})
	}
	return f, err
}

// addChecks implements [maintenance.Options].AddChecks.
func (e *Edge) addChecks(endpoints []maintenance.EndpointFitness) (checked []maintenance.EndpointFitness, known bool) {
	g := e.current.Load()
	if g.config == nil { // Gossip can deliver a request just before the first configuration is in force.
		return nil, false
	}
	states := g.endpointStates()
	lackingHooks := e.hookGate.Lacking()
	for _, f := range g.withoutUnusedUpstreams(endpoints) {
		up := g.upstreams[f.Upstream]
		key := [2]string{f.Upstream, f.Endpoint.Endpoint}
		state, listed := states[key]
		f.Gone = f.Gone || !listed || state.State == admin.Absent
		if up == nil || f.Gone && !f.Drained {
			continue
		}
		f.Devices = g.served.MQTT(f.Upstream)
		f.Delivery = up.deliveryStateOf(f.Endpoint)
		if !f.Gone {
			f.Backup = state.Backup
			f.Down = state.Health == admin.Down
			f.Unobserved = state.Provider == nil && f.Delivery == nil
			f.Probed, f.PassedAgo = !state.Contact.Unchecked, state.Contact.PassedAgo.Seconds()
			f.Fault = cmp.Or(lackingHooks[key], state.Fault(f.Drained))
		}
		checked = append(checked, f)
	}
	excuseWrongPasswords(checked, e.challenger.Withheld())
	return checked, true
}

// withoutUnusedUpstreams leaves out the upstreams that no listener uses, because they get no new clients. It keeps them if the
// target is in no other upstream, as in a standby cluster. It also keeps doubtful endpoints, about which the commands must warn.
func (g *generation) withoutUnusedUpstreams(endpoints []maintenance.EndpointFitness) []maintenance.EndpointFitness {
	used := slicesx.Filter(endpoints, func(f maintenance.EndpointFitness) bool { return g.served.Used(f.Upstream) || f.Doubtful })
	if slices.ContainsFunc(used, func(f maintenance.EndpointFitness) bool { return f.Targeted }) {
		return used
	}
	return endpoints
}

// excuseWrongPasswords clears the fault of the other endpoints that only the password challenge withholds. While authentication is turned
// on node by node, every node that awaits its restart is withheld, and that must not stop the rolling restart.
//
// The fault stays if no primary endpoint could take the target's clients. Commands of every version then refuse to drain the target.
func excuseWrongPasswords(endpoints []maintenance.EndpointFitness, withheld map[[2]string]string) {
	takesClients := make(map[string]bool) // By upstream.
	for _, f := range endpoints {
		if !f.Targeted && !f.Backup && !f.Drained && !f.Gone && f.Fault == "" {
			takesClients[f.Upstream] = true
		}
	}
	for i, f := range endpoints {
		key := [2]string{f.Upstream, f.Endpoint.Endpoint}
		onlyChallenged := withheld[key] != "" && strings.HasPrefix(f.Fault, withheld[key]) // A report of missing hooks would replace that text.
		if onlyChallenged && !f.Down && !f.Targeted && takesClients[f.Upstream] {
			endpoints[i].Fault = ""
		}
	}
}

// endpointStates returns the endpoints of the status, by upstream and address.
func (g *generation) endpointStates() map[[2]string]admin.Endpoint {
	states := make(map[[2]string]admin.Endpoint)
	for name, up := range g.upstreams {
		for _, e := range up.allEndpoints() {
			states[[2]string{name, e.Address}] = e
		}
	}
	return states
}

// deliveryStateOf returns what the delivery check says about the node of an endpoint, or nil. An upstream without a check of its own
// relies on the first one that knows the node.
func (up *upstream) deliveryStateOf(e maintenance.Endpoint) *delivery.NodeState {
	for _, check := range up.judgedBy {
		if state, known := check.StateOf(e.Node, e.Endpoint); known || check == up.delivery {
			return &state
		}
	}
	return nil
}
