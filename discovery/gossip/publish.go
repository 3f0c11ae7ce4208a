package gossip

import "time"

// publisher changes this node's set, the endpoints that it announces, and broadcasts each change. Node.mu guards it.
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
// to all members. It returns the time for the next call, or zero if nothing waits.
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

// flush publishes the pending announcements at once.
func (p *publisher) flush(now time.Time) {
	if p.pending != nil {
		p.publish(now)
	}
}

// repeatLatest broadcasts the latest change again, because an agent is often stopped right after a withdrawal. The channel is closed when
// the broadcast has been sent often enough, and at once if nothing was ever published.
func (p *publisher) repeatLatest() <-chan struct{} {
	sent := make(chan struct{})
	if own := &p.catalog.own; own.seq > 0 {
		p.outbox.broadcastDelta(own.origin, own.encodeLatestDelta(), sent)
	} else {
		close(sent)
	}
	return sent
}

// publish replaces the set with the pending announcements. After the node has left they are discarded, because they would undo the leave.
func (p *publisher) publish(now time.Time) {
	announcements := make(map[endpointKey]announcement, len(p.pending))
	for _, a := range p.pending {
		if resolved, err := a.resolve(p.catalog.ownAddr.Addr()); err == nil {
			announcements[resolved.key()] = resolved
		}
	}
	p.pending = nil
	own := &p.catalog.own
	if own.left {
		return
	}
	p.catalog.markDirty(&own.set) // This includes the services that the update withdraws.
	const left = false
	if !own.update(announcements, left) {
		return
	}
	p.published = now
	p.catalog.markDirty(&own.set)
	p.outbox.broadcastDelta(own.origin, own.encodeLatestDelta(), nil)
	p.schedule.noteChange(now, immediately)
}

// leave withdraws all announcements at once and for good. The channel is closed when the broadcast has been sent often enough.
func (p *publisher) leave(now time.Time) <-chan struct{} {
	own := &p.catalog.own
	p.catalog.markDirty(&own.set)
	const left = true
	own.update(nil, left)
	p.schedule.noteChange(now, immediately)
	return p.repeatLatest()
}
