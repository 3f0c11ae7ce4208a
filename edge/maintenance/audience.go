package maintenance

import (
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// audience is the members of gossip as a command sees them.
type audience struct {
	self  string // The host of this edge. It is empty without gossip.
	edges []peer // The other edges that the command concerns.
	// These are as in [Progress].
	uncounted, presumedAgents []string
}

// audienceOf sorts the other members into the edges that a command concerns, the edges that it does not reach, and the presumed agents.
func (r roster) audienceOf(view *intent.View, local bool, now time.Time) audience {
	a := audience{self: r.ownHost(), uncounted: []string{}}
	commandIsShared := view.Shared && !local
	for _, p := range r.peers(now) {
		switch {
		case p.role == presumedAgent:
			if !p.Dead && !local {
				a.presumedAgents = append(a.presumedAgents, p.Host)
			}
		case commandIsShared && p.followsCommands():
			a.edges = append(a.edges, p)
		default:
			a.uncounted = append(a.uncounted, p.Host)
		}
	}
	return a
}

// override returns the result of a command that forces a move or cancels a rebalance.
func (a audience) override() *Override {
	o := &Override{TooOld: []string{}}
	for _, p := range a.edges {
		if !p.knowsForce && p.role != undecided {
			o.TooOld = append(o.TooOld, p.Host)
		}
	}
	return o
}
