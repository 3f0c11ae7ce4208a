package gossip

import (
	"net/netip"
	"slices"
	"strings"
	"time"
)

// confirmTimeout is how long a node that has begun to run waits for a sign of life from the members that it restored.
const confirmTimeout = 15 * time.Second

// Member is a node of the cluster.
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

	// Announces is true if the member announces at least one endpoint.
	Announces bool `json:"-"`
	// Unconfirmed is true if the member was alive according to the state file or the previous process, and this node has not heard of it
	// yet. Alive is false meanwhile. The member counts as dead once this node has run for 15 seconds.
	Unconfirmed bool `json:"-"`
	// Replaced is true if a newer member has taken the address, after an upgrade or a restart, or if the host has come back at another address.
	// Left is then true as well.
	Replaced bool `json:"-"`
	// NeverResponded is true if the member has come back after it was found dead, although this node has never had contact with the IP
	// address that it advertises. A member behind NAT keeps coming back through its own connections, so Alive may be true or false meanwhile.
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
	c := n.catalog
	members := make([]Member, 0, len(c.members)+1)
	for _, m := range c.members {
		one := *m
		one.Unconfirmed = n.unconfirmed(m, now)
		one.Replaced = c.wasReplaced(m)
		if one.Replaced { // memberlist may need some seconds to find that out.
			one.Alive, one.Left = false, true
		}
		one.Left = one.Left && !one.Alive
		one.Forgotten = !one.Alive && n.isForgotten(m.Name, m.Addr, now)
		one.NeverResponded = m.cameBack && !n.contacts.with(m.Addr.Addr()).works
		if s := c.sets[m.Name]; s != nil {
			one.Announces = len(s.announcements) > 0
		}
		members = append(members, one)
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	self := Member{Name: n.name, Addr: c.ownAddr, Alive: true, Self: true, Since: n.started, Announces: len(c.own.announcements) > 0}
	members = slices.Insert(members, 0, self)
	for i := range members {
		members[i].Host, _, _ = cutName(members[i].Name)
	}
	markMoved(members)
	return members
}

// unconfirmed reports whether a restored member may still turn out to be alive. n.mu is held.
func (n *Node) unconfirmed(m *Member, now time.Time) bool {
	return m.Unconfirmed && !m.Left && !n.catalog.wasReplaced(m) && (n.running.IsZero() || now.Sub(n.running) < confirmTimeout)
}

// Joined is closed when this node has exchanged its state with another node for the first time, or has tried all configured members.
func (n *Node) Joined() <-chan struct{} { return n.joined }
