package survey

import (
	"cmp"
	"context"
	"fmt"

	"github.com/mqedge/mqedge/configs"
)

// settings returns the recommended settings that work for u, and prints how to get the others. u.ports is empty if u was not probed.
func (u brokerUpstream) settings(ctx context.Context, o Options) Settings {
	var s Settings
	switch c := u.cluster(o); {
	case c.isSingleNode() && !(o.LiveMoves && u.config.MovesLive()): // init writes move: live for a single node too.
		o.Say("upstream %s has only one node, so it gets neither the delivery check nor live moves", u.name)
	case !u.config.SharedSessions:
		o.Say("upstream %s has shared_sessions: false, so it gets neither the delivery check nor live moves", u.name)
	default:
		s = c.settings(ctx)
	}
	s.ActiveCheck = u.missingCheck()
	return s
}

// addUntestedLiveMoves gives move: live to an upstream at which nothing responds, if the operator has asked for live moves.
func (u brokerUpstream) addUntestedLiveMoves(o Options, s *Settings) {
	c := u.cluster(o)
	maybeCluster := u.config.SharedSessions && !c.isSingleNode() && !c.keepsClientsTogether
	if o.LiveMoves && (maybeCluster || u.config.MovesLive()) {
		s.LiveMove = &configs.LiveMove{}
		c.leaveUntested(s, fmt.Errorf("no endpoint of upstream %s responds", u.name))
	}
}

func (u brokerUpstream) cluster(o Options) cluster {
	o.Login = o.Login.orCheckLogin(u.config)
	c := cluster{
		options:              o,
		probed:               len(u.ports) > 0,
		ports:                u.ports,
		announced:            len(o.Announced[u.name]) > 0,
		nodes:                onePerNode(responding(u.ports)),
		size:                 len(onePerNode(u.ports)),
		hasGrace:             u.config.LiveMove.Grace != 0 && u.config.LiveMove.Grace != configs.Off,
		discovered:           u.config.Discovers(),
		keepsClientsTogether: u.config.HashStrict || u.config.Balance == "first",
	}
	if !c.probed {
		nodes := make(map[string]bool)
		for _, e := range u.config.Endpoints {
			nodes[cmp.Or(e.Node, e.Address)] = true
		}
		c.size = len(nodes)
	}
	if check := u.config.Health.Delivery; check != nil {
		c.topic = check.Topic
	}
	return c
}

// missingCheck returns the type of active check to add, or "" if the upstream has one.
func (u brokerUpstream) missingCheck() string {
	switch {
	case u.config.Health.Active.Type != "none":
		return ""
	case u.webSocket:
		return "tcp" // The check mqtt does not speak WebSocket.
	}
	return "mqtt"
}
