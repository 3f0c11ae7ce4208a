package gossip

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maintainInterval = time.Second     // between calls of maintain
	saveInterval     = 5 * time.Second // how often the state file may be written
	senders          = 4               // The number of goroutines that send queued messages.
)

// Run takes part in the cluster until ctx ends. Unless Leave or Stop was called before, others then consider this node dead. A node can
// only run once. When Run returns, its sockets are closed and its goroutines have ended, except some of memberlist's own that sleep until
// their timers fire, which takes seconds.
func (n *Node) Run(ctx context.Context) error {
	if err := n.Listen(ctx); err != nil {
		return err
	}
	n.Restore()
	if n.o.Observe {
		return n.observe(ctx)
	}
	changed, unsubscribe := n.o.Records.Subscribe()
	defer unsubscribe()
	n.begin(time.Now())
	n.transport.start()
	defer n.transport.Shutdown()
	list, err := memberlist.Create(n.config())
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	n.mu.Lock()
	n.list = list
	n.schedule.noteChange(time.Now(), immediately)
	n.mu.Unlock()
	n.log.Info("gossip started", "name", n.name, "bind", n.bind, "advertise", n.catalog.ownAddr)

	var wg sync.WaitGroup
	working, stop := context.WithCancel(context.WithoutCancel(ctx)) // Its end starts the last write of the state file.
	for range senders {
		wg.Go(func() { n.sendQueued(working) })
	}
	wg.Go(func() { n.joiner.rejoin(working, list, n.joinTargets) })
	wg.Go(func() { n.locateForeign(working) })
	wg.Go(func() { n.inbox.deliver(working) })
	if n.o.StateFile != "" {
		wg.Go(func() { n.keepSaved(working) })
	}
	n.loop(ctx, changed)

	n.mu.Lock()
	n.ended = true
	n.mu.Unlock()
	stop()
	n.leaving.Wait()
	err = list.Shutdown()
	wg.Wait()
	return err
}

// begin prepares the node for its first exchange of states. That exchange carries the records that the store has now, so only later
// changes need a broadcast.
func (n *Node) begin(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.membership.runningSince = now
	n.replica.skipChanges(now)
	n.snapshots.restoreSets(now)
	n.membership.noteStops(now)
}

func (n *Node) config() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = n.name
	c.Label = n.o.Label
	c.Transport = n.transport
	c.Keyring = n.ring
	c.EnableCompression = false // it costs more for every packet than it saves
	c.HandoffQueueDepth = 8192
	c.DelegateProtocolVersion, c.DelegateProtocolMin, c.DelegateProtocolMax = messageFormat, messageFormat, messageFormat
	d := delegate{n}
	c.Delegate, c.Events, c.Alive, c.Ping = d, d, d, d
	c.Logger = log.New(&logWriter{node: n}, "", 0)
	if n.o.tune != nil {
		n.o.tune(c)
	}
	return c
}

// loop calls runDue when something is due, and relays records when the store has changed, until ctx ends.
func (n *Node) loop(ctx context.Context, recordsChanged <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-recordsChanged:
			n.relayRecords(time.Now())
		case <-n.schedule.wake:
		case <-timer.C:
		}
		timer.Reset(n.runDue(time.Now()))
	}
}

// runDue does the work that is due, and returns the time until its next call.
func (n *Node) runDue(now time.Time) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	next := now.Add(maintainInterval)
	next = earlier(next, n.publisher.publishIfDue(now))
	if now.Sub(n.maintained) >= maintainInterval {
		n.maintain(now)
	}
	next = earlier(next, n.views.refreshIfDue(now))
	next = earlier(next, n.membership.unreachable.report(n.log, now))
	next = earlier(next, n.fetcher.requestMissing(now))
	return max(next.Sub(now), time.Millisecond)
}

// maintain does the periodic work. It notes stops, removes what has expired, reports obsolete sets and refusals, and undoes a
// `mqedge forget` of this process, which is evidently alive. n.mu is held.
func (n *Node) maintain(now time.Time) {
	n.maintained = now
	n.forgotten.unforget(n.name, n.catalog.ownAddr, now)
	n.membership.noteStops(now)
	n.spreader.reportObsoleteSets(now)
	n.catalog.releaseAdoptedEndpoints()
	n.catalog.expire(now, func(s *set) bool { return n.views.needsSet(s, now) })
	n.contacts.prune(n.catalog.members)
	n.spreader.prune()
	n.replica.expire(now)
	n.refusals.summarize()
	n.views.expire(now)
}
