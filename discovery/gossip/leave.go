package gossip

import (
	"context"
	"errors"
	"time"
)

const leaveTimeout = 5 * time.Second

var errNotAllNotified = errors.New("gossip: left the cluster, but some members may not have been notified")

// Leave announces the end of this node, so that others stop using its endpoints at once. It returns when enough members have been notified,
// or there are none; then Run may be ended. It fails with ErrNotRunning if the node does not run. It also fails if ctx ends or 5 s pass
// first; some members may then not have been notified.
func (n *Node) Leave(ctx context.Context) error {
	return n.depart(ctx, func(now time.Time) []<-chan struct{} { return []<-chan struct{}{n.publisher.leave(now)} })
}

// Stop is like [Node.Leave], but withdraws nothing. The others keep this node's endpoints while they work, as after a crash, and list the
// node as [Member].Stopped. A node that announces nothing simply leaves.
func (n *Node) Stop(ctx context.Context) error {
	return n.depart(ctx, func(now time.Time) []<-chan struct{} {
		n.publisher.flush(now)
		// A node that has not published yet must not leave, because its empty set would replace the set of the previous process.
		own := &n.catalog.own
		if announcesNothing := own.seq > 0 && len(own.announcements) == 0; announcesNothing {
			return []<-chan struct{}{n.publisher.leave(now)}
		}
		return n.announceStop(now)
	})
}

// depart calls announce with n.mu held, waits until its messages are sent, and then leaves memberlist. In the opposite order, the others
// would take this node for crashed until the messages arrive.
func (n *Node) depart(ctx context.Context, announce func(now time.Time) (sent []<-chan struct{})) error {
	if n.o.Observe {
		return nil // An observer has never joined the cluster.
	}
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	n.mu.Lock()
	list := n.list
	if list == nil || n.ended {
		n.mu.Unlock()
		return ErrNotRunning
	}
	n.leaving.Add(1)
	n.joiner.stopped.Store(true)
	messages := announce(time.Now())
	n.mu.Unlock()

	for _, sent := range messages {
		n.awaitBroadcast(ctx, sent)
	}
	gone := make(chan error, 1)
	deadline, _ := ctx.Deadline()
	go func() {
		defer n.leaving.Done()
		gone <- list.Leave(max(time.Until(deadline), time.Millisecond)) // A timeout of 0 would mean none.
	}()
	select {
	case err := <-gone:
		return err
	case <-ctx.Done():
		return errNotAllNotified
	}
}

// awaitBroadcast returns when sent is closed, ctx ends, or no other member is left to receive the broadcast.
func (n *Node) awaitBroadcast(ctx context.Context, sent <-chan struct{}) {
	for n.membership.aliveCount.Load() > 0 {
		select {
		case <-sent:
			return
		case <-ctx.Done():
			return
		case <-time.After(batchInterval):
		}
	}
}
