package gossip

import "time"

// publisher changes this node's own set, and broadcasts each change. Node.mu guards it.
type publisher struct {
	catalog  *catalog
	outbox   *outbox
	schedule *schedule

	pending   []Announcement // The next content of the set. It is nil if nothing waits, and empty if everything is to be withdrawn.
	published time.Time      // When pending announcements last changed the set.
}

// announce replaces the announcements that wait to be published.
func (p *publisher) announce(announcements []Announcement, now time.Time) {
	p.pending = append([]Announcement{}, announcements...)
	p.schedule.noteChange(now, batchInterval)
}

// publishIfDue publishes the pending announcements, but changes the set at most once in a batchInterval, because every change is a message
// to all members. It returns when to call it again, or zero if nothing waits.
func (p *publisher) publishIfDue(now time.Time) time.Time {
	if p.pending == nil {
		return time.Time{}
	}
	if due := p.published.Add(batchInterval); now.Before(due) {
		return due
	}
	p.publish(now)
	return time.Time{}
}

// publish makes the pending announcements the own set. After the node has left they are discarded, because they would undo the leave.
func (p *publisher) publish(now time.Time) {
	announcements := make(map[endpointKey]announcement, len(p.pending))
	for _, a := range p.pending {
		if o, err := a.resolve(p.catalog.ownAddr.Addr()); err == nil {
			announcements[o.key()] = o
		}
	}
	p.pending = nil
	own := &p.catalog.own
	if own.left {
		return
	}
	p.catalog.markDirty(&own.set) // This includes the services that the update withdraws.
	if !own.update(announcements, false) {
		return
	}
	p.published = now
	p.catalog.markDirty(&own.set)
	p.outbox.broadcastDelta(own.origin, own.delta(), nil)
	p.schedule.noteChange(now, 0)
}

// leave withdraws all announcements at once and for good. The channel is closed when the broadcast has been sent often enough.
func (p *publisher) leave(now time.Time) <-chan struct{} {
	sent := make(chan struct{})
	own := &p.catalog.own
	p.catalog.markDirty(&own.set)
	own.update(nil, true)
	p.outbox.broadcastDelta(own.origin, own.delta(), sent)
	p.schedule.noteChange(now, 0)
	return sent
}
