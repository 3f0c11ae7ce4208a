package exhook

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// notificationQueue delivers the notifications that were acknowledged to EMQX early. Each client has a queue of its own with one
// notification in flight, so they arrive in order. It belongs to the loop.
type notificationQueue struct {
	rules     *rules
	stats     *stats
	nodes     *nodeRegistry
	providers *providerSet
	loader    *loader

	byClient   map[balancer.Key]*clientQueue
	ready      queueList      // queues whose first notification can be sent
	paused     []*clientQueue // queues that wait before a retry, or because of hold
	length     int            // all notifications, including those in flight
	bytes      int
	memory     budget.Meter // is charged for bytes
	free       []*notification
	hold       hold
	outages    outages
	progressed time.Time // when a notification was last delivered, or was added to an empty queue
	overflowed bool      // A notification has found no room, and none has left since.
}

// queueList is a linked list of the queues of clients.
type queueList struct{ first, last *clientQueue }

func (l *queueList) push(q *clientQueue) { l.join(queueList{q, q}) }

// join appends another list.
func (l *queueList) join(other queueList) {
	switch {
	case l.first == nil:
		*l = other
	case other.first != nil:
		l.last.next, l.last = other.first, other.last
	}
}

// clientQueue has the notifications of one client.
type clientQueue struct {
	key         balancer.Key
	first, last *notification
	next        *clientQueue
	retryAt     time.Time
	inFlight    bool // first is at a provider
}

// notification is one acknowledged call.
type notification struct {
	requirements
	queue    *clientQueue
	header   *grpcrelay.Header
	message  []byte
	attempts int
	refusals int  // The attempts that a full provider has refused.
	failed   bool // An attempt of this process has failed, whether or not it has counted.
	load     int  // See sample.
	provider *provider
	lease    balancer.Lease
	sentAs   hook.Version
	done     func(grpcrelay.Response)
	next     *notification

	acknowledged int64 // Unix time in nanoseconds
}

const (
	maxFreeNotifications = 1024
	maxKeptMessage       = 4 << 10
	notificationOverhead = 256 // memory in addition to the message
)

// idle reports whether everything is delivered.
func (ns *notificationQueue) idle() bool { return ns.length == 0 }

// allSent reports whether no notification waits for a provider. Some may be in flight.
func (ns *notificationQueue) allSent() bool { return ns.ready.first == nil && len(ns.paused) == 0 }

// add copies a notification for its delivery, or counts it as dropped if there is no capacity.
func (ns *notificationQueue) add(header *grpcrelay.Header, m hook.Method, message []byte) {
	size := len(message) + notificationOverhead
	full := ns.length >= ns.rules.maxNotifications && !ns.hold.all // the wait for the previous process must not cost notifications
	if ns.providers.stopping || full || ns.bytes+size > ns.rules.maxNotificationBytes || !ns.take(size) {
		ns.stats.earlyDropped[m.Hook].Add(1)
		ns.overflowed = true
		return
	}
	ns.stats.earlyQueued[m.Hook].Add(1)
	n := ns.newNotification(header, m, message)
	n.attempts, n.acknowledged = 0, time.Now().UnixNano()
	q := ns.queueOf(n.key)
	n.queue = q
	if q.first == nil {
		q.first, q.last = n, n
		ns.ready.push(q)
		ns.providers.wake()
		return
	}
	q.last.next, q.last = n, n
}

// take charges the budget for a notification, and reports whether it fits.
func (ns *notificationQueue) take(size int) bool {
	fits := ns.memory.Take(size)
	if !fits {
		ns.memory.CountRefusal()
	}
	return fits
}

// queueOf returns the queue of a client, which may be new and empty.
func (ns *notificationQueue) queueOf(client balancer.Key) *clientQueue {
	q := ns.byClient[client]
	if q == nil {
		q = &clientQueue{key: client}
		ns.byClient[client] = q
	}
	return q
}

// newNotification counts a notification, whose memory the caller has charged, and copies its message. That must be valid.
func (ns *notificationQueue) newNotification(header *grpcrelay.Header, m hook.Method, message []byte) (n *notification) {
	if last := len(ns.free) - 1; last >= 0 {
		n, ns.free = ns.free[last], ns.free[:last]
	} else {
		made := new(notification)
		n, made.done = made, func(r grpcrelay.Response) { ns.answered(made, r) }
	}
	n.header, n.message = header, append(n.message[:0], message...)
	fields, _ := hook.Scan(m, n.message)
	n.hook, n.version, n.class, n.priority = m.Hook, ns.rules.versionFor(m), classOf(m.Hook), priorityAcknowledged
	n.failed, n.refusals = false, 0
	n.key, n.topic = balancer.KeyOfBytes(fields.ClientID), fields.Topic
	n.node = ns.nodes.find(m.Version, fields.Node) // not caller: an old call from a handover does not show that the node has its hooks
	if ns.idle() {
		ns.progressed = time.Now()
	}
	ns.length++
	ns.bytes += len(message) + notificationOverhead
	return n
}

// send sends as many as providers take. Queues that must wait go to the end, so that those for a busy provider do not hold up
// the others. With all it tries them even if no provider has capacity.
func (ns *notificationQueue) send(all bool) {
	var waiting queueList
	for misses := 0; ns.ready.first != nil && misses < maxMisses && (all || ns.providers.hasCapacity(priorityAcknowledged)); {
		q := ns.ready.first
		if ns.ready.first, q.next = q.next, nil; ns.sendNext(q) {
			misses = 0
			continue
		}
		misses++
		waiting.push(q)
	}
	ns.ready.join(waiting)
}

// sendNext sends the first notification of a queue. It returns false if that must wait.
func (ns *notificationQueue) sendNext(q *clientQueue) bool {
	if ns.hold.applies(q.key) {
		ns.paused = append(ns.paused, q)
		return true
	}
	n := q.first
	p, lease, state := ns.providers.pick(&n.requirements, true)
	switch state {
	case available:
	case notWanted:
		ns.remove(n)
		return true
	case busy:
		return false
	default:
		n.tried = n.tried[:0] // they may do better next time
		return false
	}
	return ns.sendTo(q, p, lease)
}

// sendTo sends the first notification of a queue to a provider. It returns false if the provider could not take it.
func (ns *notificationQueue) sendTo(q *clientQueue, p *provider, lease balancer.Lease) bool {
	n := q.first
	n.provider, n.lease, q.inFlight = p, lease, true
	p.begin(&n.requirements)
	n.load, n.sentAs = p.hookCalls, p.versions.calledAs(n.version)
	err := p.conn.Call(grpcrelay.OwnCall{
		Header: n.header, Path: hook.Method{Version: n.sentAs, Hook: n.hook}.Path(), Message: n.message, Timeout: deliveryTimeout, Done: n.done,
	})
	if err != nil {
		q.inFlight = false
		ns.providers.ended(p, &n.requirements)
		n.lease.Done(balancer.Broken)
		return false
	}
	return true
}

// remove removes the first notification of its queue, delivered or not.
func (ns *notificationQueue) remove(n *notification) {
	q := n.queue
	if q.first = n.next; q.first != nil {
		ns.ready.push(q)
	} else {
		delete(ns.byClient, q.key)
	}
	ns.release(n)
}

// release frees a notification that has left its queue.
func (ns *notificationQueue) release(n *notification) {
	ns.length--
	ns.overflowed = false
	ns.bytes -= len(n.message) + notificationOverhead
	ns.memory.Add(-len(n.message) - notificationOverhead)
	n.requirements = requirements{tried: n.tried[:0]}
	n.queue, n.header, n.provider, n.next = nil, nil, nil, nil
	if cap(n.message) <= maxKeptMessage && len(ns.free) < maxFreeNotifications {
		ns.free = append(ns.free, n)
	}
}

// dropAll counts what is not delivered when the upstream ends.
func (ns *notificationQueue) dropAll() {
	for _, q := range ns.byClient {
		for n := q.first; n != nil; n = n.next {
			ns.stats.earlyDropped[n.hook].Add(1)
		}
	}
	ns.byClient, ns.ready, ns.paused = make(map[balancer.Key]*clientQueue), queueList{}, nil
}

// releaseAll ends the charge for the notifications that dropAll has dropped.
func (ns *notificationQueue) releaseAll() {
	ns.memory.Add(-ns.bytes)
	ns.memory.Settle()
	ns.bytes = 0
}
