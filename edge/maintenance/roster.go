package maintenance

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// roster knows the other members of gossip by the records that they publish, and sends them messages. It is safe for concurrent use.
type roster struct {
	gossip Peers
	store  *records.Store
}

// ownHost returns the host of this edge. It is empty without gossip.
func (r roster) ownHost() string {
	if members := r.gossip.Members(); len(members) > 0 {
		return members[0].Host
	}
	return ""
}

// isRunning reports whether a member, which may be this process, has neither left nor been declared dead.
func (r roster) isRunning(name string) bool {
	return slices.ContainsFunc(r.gossip.Members(), func(m Member) bool { return m.Name == name && !m.Dead })
}

// peers returns the other members that are edges, or may be.
func (r roster) peers(now time.Time) (peers []peer) {
	members := r.gossip.Members()
	if len(members) == 0 {
		return nil
	}
	for _, m := range members[1:] {
		if p, mayBeEdge := r.peerOf(m, now); mayBeEdge {
			peers = append(peers, p)
		}
	}
	return peers
}

// peerOf describes a member by the records that it has published. MayBeEdge is false only if the member says that it is not an edge.
func (r roster) peerOf(m Member, now time.Time) (p peer, mayBeEdge bool) {
	p = peer{Member: m}
	edge, hasEdgeRecord := shared[edgeValue](r.store, kindEdge, m.Name, now)
	p.left = edge.Left
	if hasEdgeRecord && p.left == nil {
		p.left = map[string]int{}
	}
	stated, hasRoleRecord := r.statedRole(m, now)
	p.knowsFind, p.noDevices = stated.Find, stated.NoDevices
	switch {
	case !hasRoleRecord:
		p.role = presumeRole(m, hasEdgeRecord, now)
	case !stated.Edge:
		return peer{}, false
	case stated.Shares:
		p.role = reporting
		p.knowsNodes = stated.Nodes
		p.knowsGroups = stated.Groups
		p.knowsForce = stated.Force
		p.knowsFitness = stated.Fitness
	default:
		p.role = independent
	}
	return p, true
}

// presumeRole returns the role of a member that has not stated one, because it is new or of a released version.
func presumeRole(m Member, hasEdgeRecord bool, now time.Time) role {
	switch {
	case now.Sub(m.Since) < newMemberGrace:
		return undecided
	case hasEdgeRecord:
		return released
	case !m.Announces: // Commit 85c2d3c does not say what it is, but a member that announces nothing is not an agent.
		return released
	}
	return presumedAgent
}

func (r roster) send(member string, m message) {
	data, _ := json.Marshal(m) // This cannot fail for these types.
	r.gossip.Send(member, data)
}
