package gossip

import (
	"net/netip"
	"time"
)

// confirmTimeout is how long a node that has begun to run waits for a sign of life from the members in its saved state.
const confirmTimeout = 15 * time.Second

// Member is an edge or agent in the gossip cluster.
type Member struct {
	Name  string         `json:"name"` // unique: it has the time of start in it
	Host  string         `json:"host"` // the name without what makes it unique
	Addr  netip.AddrPort `json:"address"`
	Alive bool           `json:"alive"`
	Left  bool           `json:"left"`  // not alive: it announced its end, or another process has taken its place
	Self  bool           `json:"self"`  // this node
	Since time.Time      `json:"since"` // when it was first seen alive, or found dead

	// Forgotten is true if the member is not alive, and an operator has said that it is gone for good. See [Node.Forget].
	Forgotten bool `json:"forgotten,omitempty"`

	// Stopped is true if the member was stopped without withdrawing its endpoints, and nothing has replaced it. Left is then true as well.
	// See [Node.Stop].
	Stopped bool `json:"stopped,omitempty"`
	// EndpointsInUse is true if the member is Stopped, and this process still uses an endpoint that no running member announces in its place.
	EndpointsInUse bool `json:"endpoints_in_use,omitempty"`

	// Announces is true if the member announces at least one endpoint.
	Announces bool `json:"-"`
	// Unconfirmed is true if the member was alive according to the state file or the previous process, and this node has not heard of it
	// yet. Alive is false meanwhile. The member counts as dead once this node has run for 15 seconds.
	Unconfirmed bool `json:"-"`
	// Replaced is true if a newer member has taken the address, after an upgrade or a restart, or if the host has come back at another address.
	// Left is then true as well.
	Replaced bool `json:"-"`
	// NeverResponded is true if this node has never had contact with the member's advertised IP address, although the member has rejoined
	// after it was found dead. A member behind NAT keeps rejoining through its own connections, so Alive may be true or false meanwhile.
	NeverResponded bool `json:"-"`
	// Foreign is true if the member advertises a loopback address, and seems to be on another host. Its loopback endpoints are refused.
	Foreign bool `json:"-"`

	wasGone  bool // This node has seen it die or leave, even if it is alive again.
	cameBack bool // It was alive again after that, even if it is dead now.
}

// Members returns the nodes of the cluster by name, this one first, including those that died within the last days.
func (n *Node) Members() []Member {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	members, inUse := n.membership.list(now), n.views.originsOfSuspects()
	for i, m := range members {
		members[i].EndpointsInUse = m.Stopped && inUse[m.Name]
	}
	return members
}
