package gossip

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// MaxPayload is the maximum size of a direct message, in bytes.
const MaxPayload = 1 << 20

// Limits of the direct messages that wait for [Options].Receive.
const (
	maxInbox      = 1024
	maxInboxBytes = 16 << 20
)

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
	if m := n.catalog.members[member]; m != nil && !n.catalog.replaced(m) && (m.Alive || n.unconfirmed(m, time.Now())) {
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

// receiveDirect queues a message for Options.Receive, which must not run in a callback of memberlist. n.mu is held.
func (n *Node) receiveDirect(m direct) {
	if n.o.Receive == nil {
		return
	}
	if len(n.inbox) == cap(n.inbox) || n.inboxBytes+len(m.payload) > maxInboxBytes {
		n.refusals.add(refusedTooMany, "a direct message from "+m.from)
		return
	}
	n.inboxBytes += len(m.payload)
	n.inbox <- m
}

// deliver passes queued messages to Options.Receive until ctx ends.
func (n *Node) deliver(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-n.inbox:
			n.mu.Lock()
			n.inboxBytes -= len(m.payload)
			n.mu.Unlock()
			n.o.Receive(m.from, m.payload)
		}
	}
}
