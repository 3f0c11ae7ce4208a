package gossip

import (
	"context"
	"sync"
)

// Limits of the direct messages that wait for [Options].Receive.
const (
	maxInbox      = 1024
	maxInboxBytes = 16 << 20
)

// inbox holds the direct messages of other members until [Options].Receive takes them. That function may block, so it must not run in a
// callback of memberlist. An inbox is safe for concurrent use.
type inbox struct {
	receive  func(from string, payload []byte) // If it is nil, all messages are ignored.
	refusals *refusals
	queue    chan direct

	mu    sync.Mutex
	bytes int // The size of the payloads in the queue.
}

// add queues a message, or refuses it if the inbox is full. It never blocks.
func (in *inbox) add(m direct) {
	if in.receive == nil {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.queue) == cap(in.queue) || in.bytes+len(m.payload) > maxInboxBytes {
		in.refusals.add(refusedTooMany, "a direct message from "+m.from)
		return
	}
	in.bytes += len(m.payload)
	in.queue <- m
}

// deliver passes queued messages to Options.Receive until ctx ends.
func (in *inbox) deliver(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-in.queue:
			in.mu.Lock()
			in.bytes -= len(m.payload)
			in.mu.Unlock()
			in.receive(m.from, m.payload)
		}
	}
}
