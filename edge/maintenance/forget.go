package maintenance

import (
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// Laggards are the hosts that have not followed `mqedge forget`, which declares a dead gossip member gone for good. They still report that
// member as dead.
type Laggards struct {
	TooOld       []string `json:"too_old"`        // Edges that forget the member once they are upgraded.
	TooOldAgents []string `json:"too_old_agents"` // Likewise for agents.
	Unreachable  []string `json:"unreachable"`    // Edges that forget the member once gossip reaches them.
}

// Forget calls write, which stores that a member is forgotten, and saves the state file. It fails during an upgrade's handover, which would
// lose the record. The record concerns all members, whether or not they share drains.
func (c *Coordinator) Forget(write func() error, now time.Time) (Laggards, Outcome, error) {
	const local = false
	o, err := c.runCommand(local, now, func(*intent.Book) error { return write() }, nil)
	return c.roster.laggards(now), o, err
}

func (r roster) laggards(now time.Time) Laggards {
	l := Laggards{TooOld: []string{}, TooOldAgents: []string{}, Unreachable: []string{}}
	members := r.gossip.Members()
	others := members[min(1, len(members)):] // The first member is this process.
	for _, m := range others {
		features, _ := r.statedRole(m, now)
		supportsForget := features.Forget
		p, mayBeEdge := r.peerOf(m, now) // mayBeEdge is false if m says that it is an agent. Old versions do not say.
		versionUnknown := mayBeEdge && p.role == justJoined
		probablyAgent := !mayBeEdge || p.role == presumedAgent
		mayHaveMQTTClients := mayBeEdge && !p.hooksOnly
		switch {
		case mayHaveMQTTClients && p.isUnreachableEdge(): // Gossip has declared it dead, but it may only be cut off.
			l.Unreachable = append(l.Unreachable, m.Host)
		case m.Dead || supportsForget || versionUnknown: // Not known to lag.
		case probablyAgent:
			l.TooOldAgents = append(l.TooOldAgents, m.Host)
		default:
			l.TooOld = append(l.TooOld, m.Host)
		}
	}
	return l
}
