package maintenance

import (
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// Laggards are the hosts of the members that go on reporting a forgotten member.
type Laggards struct {
	TooOld       []string `json:"too_old"`        // Edges that follow once they are upgraded.
	TooOldAgents []string `json:"too_old_agents"` // Likewise for agents.
	Unreachable  []string `json:"unreachable"`    // Edges that follow once gossip reaches them.
}

// Forget runs write, which stores that a member is forgotten, as a command: it is saved at once, and refused during a handover, which would
// lose it. It concerns all members, whether or not they share drains.
func (c *Coordinator) Forget(write func() error, now time.Time) (Laggards, Outcome, error) {
	o, err := c.command(false, now, func(*intent.Book) error { return write() }, nil)
	return c.roster.laggards(now), o, err
}

func (r roster) laggards(now time.Time) Laggards {
	l := Laggards{TooOld: []string{}, TooOldAgents: []string{}, Unreachable: []string{}}
	members := r.gossip.Members()
	for _, m := range members[min(1, len(members)):] {
		stated, _ := r.statedRole(m, now)
		p, mayBeEdge := r.peerOf(m, now)
		switch {
		case mayBeEdge && !p.noDevices && p.isUnreachableEdge():
			l.Unreachable = append(l.Unreachable, m.Host)
		case m.Dead || stated.Forget || p.role == undecided:
		case mayBeEdge && p.role != presumedAgent:
			l.TooOld = append(l.TooOld, m.Host)
		default:
			l.TooOldAgents = append(l.TooOldAgents, m.Host)
		}
	}
	return l
}
