package maintenance

import (
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// audience says which gossip members a maintenance command reaches.
type audience struct {
	self      string   // The host of this edge. It is empty without gossip.
	edges     []peer   // The other edges that the command reaches.
	uncounted []string // The hosts of the edges that it does not reach.
	// The hosts of members that announce endpoints, as agents do, but are too old to say whether they are edges too.
	presumedAgents []string
}

// audienceOf returns the audience of a command. A local command (--local) reaches no other edge.
func (r roster) audienceOf(view *intent.View, local bool, now time.Time) audience {
	a := audience{self: r.ownHost(), uncounted: []string{}}
	commandIsShared := view.Shared && !local
	for _, p := range r.peers(now) {
		switch {
		case p.role == presumedAgent:
			if !p.Dead && !local {
				a.presumedAgents = append(a.presumedAgents, p.Host)
			}
		case commandIsShared && p.obeysCommands():
			a.edges = append(a.edges, p)
		default:
			a.uncounted = append(a.uncounted, p.Host)
		}
	}
	return a
}

// tooOldToOverride lists the edges whose version can neither force a move nor cancel a rebalance.
func (a audience) tooOldToOverride() *Override {
	o := &Override{TooOld: []string{}}
	for _, p := range a.edges {
		versionIsKnown := p.role != justJoined // The role record also lists the version's features.
		if versionIsKnown && !p.supportsForce {
			o.TooOld = append(o.TooOld, p.Host)
		}
	}
	return o
}
