package survey

import (
	"context"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/edge/admin"
)

// CompleteSetup adjusts s, the options from which `mqedge init` generates a configuration, to what works with the nodes at addresses.
// ports has the results of [AskNodes], and is empty if the nodes were not probed. No port may have a Failure. It returns the findings.
func CompleteSetup(ctx context.Context, o Options, s *starter.Setup, addresses []string, ports []Port) Settings {
	usesAgentsOrDocker := s.Discovers()
	c := cluster{options: o, size: len(addresses), discovered: s.DNS || usesAgentsOrDocker}
	if len(ports) > 0 {
		if !o.Login.IsAnonymous() && !s.DNS {
			s.EMQXNames = fetchNodeNames(ctx, o.Say, ports)
		}
		c.ports, c.nodes = ports, onePerNode(ports)
		c.size, c.probed = len(c.nodes), true
	}
	settings := c.settings(ctx)
	s.Delivery = settings.Delivery
	s.FastFailover = settings.FastFailover
	s.LiveMoves = settings.LiveMove != nil
	s.DurableSessions = settings.DurableSessions
	s.LiveMoveSection, s.Translate, s.NeedsGrace = settings.HasLiveMoveSection(), settings.translatesMQTT3(), settings.NeedsGrace
	sayNextSteps(o, []Settings{settings})
	return settings
}

// fetchNodeNames asks EMQX for the name of each port's node. It stores the names that it gets in [Port.Node], and returns them by address.
func fetchNodeNames(ctx context.Context, say SayFunc, ports []Port) map[string]string {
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
