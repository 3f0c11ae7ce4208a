package survey

import (
	"context"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// CompleteSetup changes the setup of a new file to what works with its nodes, which have these addresses. The ports are from [AskNodes], and
// must all respond. There are none if the nodes were not asked.
func CompleteSetup(ctx context.Context, o Options, s *starter.Setup, addresses []string, ports []Port) {
	c := cluster{options: o, size: len(addresses), discovered: s.DNS || s.Discovers()}
	if len(ports) > 0 {
		if !o.Login.IsAnonymous() && !s.DNS {
			s.EMQXNames = nameByEMQX(ctx, o.Say, ports)
		}
		c.nodes = onePerNode(ports)
		c.size, c.asked = len(c.nodes), true
	}
	settings := c.settings(ctx)
	s.Delivery = settings.Delivery
	s.FastFailover = settings.FastFailover
	s.LiveMoves = settings.LiveMove != nil
	s.DurableSessions = settings.DurableSessions
	s.NeedsGrace = settings.translates() && settings.LiveMove.Grace != configs.Off
	sayNextSteps(o, []Settings{settings})
}

// nameByEMQX sets the node of each port for which EMQX tells it, and returns these names by address.
func nameByEMQX(ctx context.Context, say SayFunc, ports []Port) map[string]string {
	names, err := askNames(ctx, ports)
	for i, port := range ports {
		if node := names[port.Address]; node != "" {
			ports[i].Node = node
			say("node %s has %s", node, admin.Printable(port.Address))
		}
	}
	if err != nil {
		say("cannot ask for the name of a node: %s", admin.Printable(err.Error()))
	}
	return names
}
