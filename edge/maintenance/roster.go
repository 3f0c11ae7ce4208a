package maintenance

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// roster lists the other gossip members, and sends them messages. It learns from their records which members are edges, and what their
// versions support. It is safe for concurrent use.
type roster struct {
	gossip Peers // Its Members lists this process first.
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

// peerOf describes a member by the records that it has published. mayBeEdge is false only if the member says that it is not an edge.
func (r roster) peerOf(m Member, now time.Time) (p peer, mayBeEdge bool) {
	p = peer{Member: m}
	drainProgress, publishesRemaining := readRecord[remainingValue](r.store, kindRemaining, m.Name, now)
	p.remaining = drainProgress.Left // The member's remaining connections to drained endpoints.
	if publishesRemaining && p.remaining == nil {
		p.remaining = map[string]int{} // Nil would mean "not published".
	}
	stated, hasRoleRecord := r.statedRole(m, now)
	p.hooksOnly = stated.NoDevices
	p.supportsDeviceSearch = stated.Find // A search for a device also asks edges that ignore commands.
	obeysOtherEdges := stated.Shares
	switch {
	case !hasRoleRecord:
		p.role = presumeRole(m, publishesRemaining, now)
	case !stated.Edge:
		return peer{}, false
	case obeysOtherEdges:
		p.role = cooperatingEdge
		p.supportsDrainByNode = stated.Nodes
		p.supportsGroupKicks = stated.Groups
		p.supportsForce = stated.Force
		p.supportsFitness = stated.Fitness
	default:
		p.role = independentEdge
	}
	return p, true
}

// presumeRole guesses the role of a member without a role record. Such a member has just joined, or runs an older (legacy) version.
func presumeRole(m Member, publishesRemaining bool, now time.Time) role {
	switch {
	case now.Sub(m.Since) < newMemberGrace:
		return justJoined
	case publishesRemaining:
		return legacyEdge
	case !m.Announces: // The first release (85c2d3c) writes neither record. A member that announces no endpoints is not an agent.
		return legacyEdge
	}
	return presumedAgent
}

func (r roster) send(member string, m message) {
	data, _ := json.Marshal(m) // This cannot fail for these types.
	r.gossip.Send(member, data)
}
