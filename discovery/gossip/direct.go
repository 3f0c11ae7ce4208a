package gossip

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// MaxPayload is the maximum size of a direct message, in bytes.
const MaxPayload = 1 << 20

// Send sends a payload to one member over a stream, and may block for some seconds. A nil error means that the payload was written, not
// that the member has processed it. Versions without direct messages count one as malformed, so send them only to members that are known
// to understand them.
func (n *Node) Send(member string, payload []byte) error {
	if len(payload) > MaxPayload {
		return fmt.Errorf("gossip: a message of %d bytes exceeds the maximum of %d", len(payload), MaxPayload)
	}
	if err := n.sendTo(member, encodeDirect(direct{n.name, payload})); err != nil {
		return fmt.Errorf("gossip: cannot send a message to %s: %w", member, err)
	}
	return nil
}

// sendTo writes a message to a stream to one member. n.mu is not held.
func (n *Node) sendTo(member string, message []byte) error {
	n.mu.Lock()
	list, ended := n.list, n.ended
	var to *memberlist.Node
	if m := n.catalog.members[member]; m != nil && !n.catalog.isAddressTaken(m) && (m.Alive || n.membership.isUnconfirmed(m, time.Now())) {
		to = &memberlist.Node{Name: m.Name, Addr: m.Addr.Addr().AsSlice(), Port: m.Addr.Port()}
	}
	n.mu.Unlock()
	switch {
	case list == nil || ended:
		return ErrNotRunning
	case to == nil:
		return ErrNoMember
	}
	return list.SendReliable(to, message)
}
