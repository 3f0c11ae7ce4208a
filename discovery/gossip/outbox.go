package gossip

import (
	"context"
	"sync/atomic"

	"github.com/hashicorp/memberlist"
)

const (
	sendQueue     = 1024
	maxBroadcasts = 4096
)

// outbox holds the messages that wait to be sent. Adding one never waits for the network, so memberlist's callbacks may do it. An outbox is
// safe for concurrent use.
type outbox struct {
	broadcasts *memberlist.TransmitLimitedQueue // memberlist takes these through delegate.GetBroadcasts.
	sends      chan send                        // Node.sendQueued takes these.
	dropped    atomic.Uint64                    // The sends that did not fit into the queue.
}

// send is a series of messages to one member. They are encoded just before they are sent, so that they contain the newest announcements.
type send struct {
	to     string
	encode func() [][]byte // It is called with Node.mu held.
}

// broadcast is a message to all members. It replaces an older one of the same name.
type broadcast struct {
	name    string
	message []byte
	sent    chan struct{} // closed when it has been sent often enough; may be nil
}

func (b *broadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (b *broadcast) Name() string                          { return b.name }
func (b *broadcast) Message() []byte                       { return b.message }
func (b *broadcast) Finished() {
	if b.sent != nil {
		close(b.sent)
	}
}

// newOutbox needs the number of other live members, because a broadcast is repeated more often in a larger cluster.
func newOutbox(aliveCount func() int64) *outbox {
	broadcasts := &memberlist.TransmitLimitedQueue{
		NumNodes:       func() int { return int(aliveCount()) + 1 },
		RetransmitMult: memberlist.DefaultLANConfig().RetransmitMult,
	}
	return &outbox{broadcasts: broadcasts, sends: make(chan send, sendQueue)}
}

// broadcastDelta queues a change of origin's announcements for all members, in place of an earlier one. Unless sent is nil, it is closed
// when the message leaves the queue.
func (o *outbox) broadcastDelta(origin string, message []byte, sent chan struct{}) {
	o.broadcast(&broadcast{name: "set " + origin, message: message, sent: sent})
}

func (o *outbox) broadcast(b memberlist.NamedBroadcast) {
	o.broadcasts.QueueBroadcast(b)
	if o.broadcasts.NumQueued() > maxBroadcasts {
		o.broadcasts.Prune(maxBroadcasts)
	}
}

// enqueue queues messages for one member, or drops them if the queue is full.
func (o *outbox) enqueue(s send) {
	select {
	case o.sends <- s:
	default:
		o.dropped.Add(1)
	}
}

// sendQueued sends the outbox's messages to single members until ctx ends.
func (n *Node) sendQueued(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-n.outbox.sends:
			n.mu.Lock()
			messages := s.encode()
			n.mu.Unlock()
			for _, message := range messages {
				if err := n.sendTo(s.to, message); err != nil {
					break // The member will send another request.
				}
			}
		}
	}
}
