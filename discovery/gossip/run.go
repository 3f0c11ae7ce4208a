package gossip

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maintainInterval = time.Second     // between calls of maintain
	saveInterval     = 5 * time.Second // how often the state file may be written
	senders          = 4
	leaveTimeout     = 5 * time.Second
)

// Run takes part in the cluster until ctx ends. Unless Leave was called before, others then consider this node dead. A node can only run
// once. When Run returns, its sockets are closed and its goroutines have ended, except some of memberlist's own that sleep until their
// timers fire, which takes seconds.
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
	n.schedule(time.Now(), 0)
	n.mu.Unlock()
	n.log.Info("gossip started", "name", n.name, "bind", n.bind, "advertise", n.catalog.ownAddr, "encrypted", n.Encrypted())

	var wg sync.WaitGroup
	working, stop := context.WithCancel(ctx)
	for range senders {
		wg.Go(func() { n.sendQueued(working) })
	}
	wg.Go(func() { n.rejoin(working) })
	wg.Go(func() { n.locate(working) })
	wg.Go(func() { n.inbox.deliver(working) })
	if n.o.StateFile != "" {
		wg.Go(func() { n.keepState(working) })
	}
	n.loop(ctx, changed)
	n.relayRecords(time.Now()) // The last write of the state file must include the latest changes.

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
	n.running = now
	n.replica.skipChanges(now)
	n.restoreSets(now)
}

func (n *Node) config() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = n.name
	c.Label = n.o.Label
	c.Transport = n.transport
	c.Keyring = n.ring
	c.EnableCompression = false // it costs more for every packet than it saves
	c.HandoffQueueDepth = 8192
	c.DelegateProtocolVersion, c.DelegateProtocolMin, c.DelegateProtocolMax = format, format, format
	d := delegate{n}
	c.Delegate, c.Events, c.Alive, c.Ping = d, d, d, d
	c.Logger = log.New(&logWriter{node: n}, "", 0)
	if n.o.tune != nil {
		n.o.tune(c)
	}
	return c
}

// loop calls turn when something is due, and relays records when the store has changed, until ctx ends.
func (n *Node) loop(ctx context.Context, recordsChanged <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-recordsChanged:
			n.relayRecords(time.Now())
		case <-n.wake:
		case <-timer.C:
		}
		timer.Reset(n.turn(time.Now()))
	}
}

// turn does what is due and returns the time until the next turn.
func (n *Node) turn(now time.Time) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	next := now.Add(maintainInterval)
	notLater := func(t time.Time) {
		if t.Before(next) {
			next = t
		}
	}
	if n.toAnnounce != nil {
		if at := n.published.Add(batchInterval); now.Before(at) {
			notLater(at)
		} else {
			n.publish(now)
		}
	}
	if now.Sub(n.maintained) >= maintainInterval {
		n.maintain(now)
	}
	if !n.due.IsZero() {
		if now.Before(n.due) {
			notLater(n.due)
		} else {
			n.refresh(now)
		}
	}
	if at := n.unreachable.report(n.log, now); !at.IsZero() {
		notLater(at)
	}
	if at := n.requestMissing(now); !at.IsZero() {
		notLater(at)
	}
	return max(next.Sub(now), time.Millisecond)
}

// publish updates the own set to what Announce was given. n.mu is held.
func (n *Node) publish(now time.Time) {
	announcements := make(map[endpointKey]announcement, len(n.toAnnounce))
	for _, a := range n.toAnnounce {
		if o, err := a.resolve(n.catalog.ownAddr.Addr()); err == nil {
			announcements[o.key()] = o
		}
	}
	n.toAnnounce = nil
	if n.left {
		return
	}
	own := &n.catalog.own
	n.catalog.markDirty(&own.set)
	if !own.update(announcements, false) {
		return
	}
	n.published = now
	n.catalog.markDirty(&own.set)
	n.outbox.broadcastDelta(n.name, own.delta(), nil)
	n.schedule(now, 0)
}

// maintain removes what has expired. n.mu is held.
func (n *Node) maintain(now time.Time) {
	n.maintained = now
	n.watchAgain(n.name, n.catalog.ownAddr, now)
	n.reportObsoleteSets(now)
	n.catalog.expire(now, n.needed(now))
	n.contacts.prune(n.catalog.members)
	for origin := range n.relayed {
		if n.catalog.sets[origin] == nil && n.missing[origin] == nil {
			delete(n.relayed, origin)
		}
	}
	n.replica.expire(now)
	n.refusals.summarize()
	for service, v := range n.views {
		if len(v.current)+len(v.histories) == 0 {
			delete(n.views, service) // it is created again when needed
		}
		if !v.due.IsZero() && !now.Before(v.due) {
			n.catalog.dirty[service] = true
		}
	}
	if len(n.catalog.dirty) > 0 {
		n.schedule(now, 0)
	}
}

// needed returns a function that reports whether the set of a dead node must be kept: if one of its services has no live announcer, or one
// of its endpoints is known to work.
func (n *Node) needed(now time.Time) func(*set) bool {
	return func(s *set) bool {
		for _, o := range s.announcements {
			v := n.view(o.service, now)
			if !v.present {
				return true
			}
			if seen := v.histories[o.addr]; seen != nil && now.Sub(seen.worked) < n.o.SuspectLimit {
				return true
			}
		}
		return false
	}
}

// refresh rebuilds the views that may have changed, and notifies watchers. n.mu is held.
func (n *Node) refresh(now time.Time) {
	n.due = time.Time{}
	for service := range n.catalog.dirty {
		v := n.views[service]
		if v == nil && n.watchers.any(service) {
			n.view(service, now)
			n.watchers.notify(service)
		}
		if v != nil && v.rebuild(n.catalog, now) {
			n.watchers.notify(service)
		}
	}
	clear(n.catalog.dirty)
}

// view returns the view of a service, and creates it when it is first needed. Then it also notifies watchers, since refresh will find no
// difference. n.mu is held.
func (n *Node) view(service string, now time.Time) *view {
	v := n.views[service]
	if v == nil {
		v = newView(service)
		n.views[service] = v
		if v.rebuild(n.catalog, now) {
			n.watchers.notify(service)
		}
	}
	return v
}

// Leave announces the end of this node, so that others stop to use its endpoints at once. It returns when enough members have been notified,
// or there are none; then Run may be ended. The error is ErrNotRunning, or that not all members may have been notified before ctx ended or 5
// s had passed.
func (n *Node) Leave(ctx context.Context) error {
	if n.o.Observe {
		return nil // Nobody knows of it.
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
	sent := make(chan struct{})
	n.left = true
	own := &n.catalog.own
	n.catalog.markDirty(&own.set)
	own.update(nil, true)
	n.outbox.broadcastDelta(n.name, own.delta(), sent)
	n.schedule(time.Now(), 0)
	n.mu.Unlock()

	gone := make(chan error, 1)
	go func() {
		defer n.leaving.Done()
		gone <- list.Leave(leaveTimeout)
	}()
	if n.aliveCount.Load() == 0 {
		return <-gone
	}
	select {
	case <-sent:
	case <-ctx.Done():
		return errors.New("gossip: left the cluster, but some members may not have been notified")
	}
	select {
	case err := <-gone:
		return err
	case <-ctx.Done():
		return errors.New("gossip: left the cluster, but some members may not have been notified")
	}
}
