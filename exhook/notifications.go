package exhook

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// notificationSender delivers notifications to the providers (hook servers). A notification is a hook call that mqedge has answered itself
// (Hooks.EarlyAck), so that EMQX need not wait.
//
// Each MQTT client has its own queue with at most one notification in flight, which keeps them in order. It all belongs to the event loop.
type notificationSender struct {
	rules     *rules
	stats     *stats
	nodes     *nodeRegistry
	providers *providerSet
	loader    *loader

	byClient     map[balancer.Key]*clientQueue
	ready        queueList      // queues whose first notification can be sent
	paused       []*clientQueue // queues that wait for a retry, or for the end of an upgrade
	length       int            // all notifications, including those in flight
	bytes        int
	memory       budget.Meter // is charged for bytes
	free         []*notification
	upgradeHold  upgradeHold    // In an upgrade of mqedge, notifications wait while the previous process may have older ones.
	outages      outageDetector // Detects when all deliveries of a hook fail.
	progressedAt time.Time      // when a notification was last delivered, or was added while there were none
	overflowed   bool           // A new notification was dropped, and no capacity has been freed since.
}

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

type clientQueue struct {
	key         balancer.Key
	first, last *notification
	next        *clientQueue
	retryAt     time.Time
	inFlight    bool // first is at a provider
}

type notification struct {
	requirements    // For choosing its provider.
	queue           *clientQueue
	header          *grpcrelay.Header
	message         []byte
	countedFailures int  // At maxDeliveries, it is dropped.
	refusals        int  // The attempts that an overloaded provider has refused.
	hasFailed       bool // In this process, even if the failure was not counted.
	inFlightAtSend  int  // The provider's hook calls in flight when it was sent.
	provider        *provider
	conn            *connection // The connection of its latest attempt.
	lease           balancer.Lease
	sentVersion     hook.Version
	done            func(grpcrelay.Response)
	next            *notification

	acknowledgedAt int64 // When mqedge answered EMQX, in Unix nanoseconds.
}

const (
	maxFreeNotifications = 1024
	maxKeptMessage       = 4 << 10 // A notification with a larger buffer is not reused.
	notificationOverhead = 256     // memory in addition to the message
)

// idle reports whether everything is delivered.
func (ns *notificationSender) idle() bool { return ns.length == 0 }

// allSent reports whether no notification waits for a provider. Some may be in flight.
func (ns *notificationSender) allSent() bool { return ns.ready.first == nil && len(ns.paused) == 0 }

// add copies a notification for its delivery, or counts it as dropped if there is no capacity.
func (ns *notificationSender) add(header *grpcrelay.Header, m hook.Method, message []byte) {
	size := len(message) + notificationOverhead
	// While an upgrade holds back all notifications, only the memory limits apply, so that the wait does not cause needless drops.
	full := ns.length >= ns.rules.maxNotifications && !ns.upgradeHold.allClients
	if ns.providers.stopping || full || ns.bytes+size > ns.rules.maxNotificationBytes || !ns.chargeBudget(size) {
		ns.stats.notificationsDropped[m.Hook].Add(1)
		ns.overflowed = true
		return
	}
	ns.stats.notificationsQueued[m.Hook].Add(1)
	n := ns.newNotification(header, m, message)
	n.countedFailures, n.acknowledgedAt = 0, time.Now().UnixNano()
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

// chargeBudget reports whether the memory budget has accepted size bytes.
func (ns *notificationSender) chargeBudget(size int) bool {
	fits := ns.memory.Take(size)
	if !fits {
		ns.memory.CountRefusal()
	}
	return fits
}

// queueOf returns the queue of a client, which may be new and empty.
func (ns *notificationSender) queueOf(client balancer.Key) *clientQueue {
	q := ns.byClient[client]
	if q == nil {
		q = &clientQueue{key: client}
		ns.byClient[client] = q
	}
	return q
}

// newNotification makes a notification with a copy of message, and adds it to the totals. The caller must have validated the message and
// charged the budget.
func (ns *notificationSender) newNotification(header *grpcrelay.Header, m hook.Method, message []byte) (n *notification) {
	if last := len(ns.free) - 1; last >= 0 {
		n, ns.free = ns.free[last], ns.free[:last]
	} else {
		made := new(notification)
		n, made.done = made, func(r grpcrelay.Response) { ns.handleResponse(made, r) }
	}
	n.header, n.message = header, append(n.message[:0], message...)
	fields, _ := hook.Scan(m, n.message)
	n.hook, n.version, n.class, n.priority = m.Hook, ns.rules.versionFor(m), limitClassOf(m.Hook), priorityNotification
	n.hasFailed, n.refusals = false, 0
	n.key, n.topic = balancer.KeyOfBytes(fields.ClientID), fields.Topic
	// Do not record an unknown EMQX node as having hooks: the call may be an old one from the previous process.
	n.node = ns.nodes.find(m.Version, fields.Node)
	if ns.idle() {
		ns.progressedAt = time.Now()
	}
	ns.length++
	ns.bytes += len(message) + notificationOverhead
	return n
}

// send calls sendNext for the ready queues, until maxMisses in a row must wait. Those go to the end, so that they do not hold up the rest.
// It also stops when all providers are full, unless continueIfFull is set so that unwanted notifications are still dropped.
func (ns *notificationSender) send(continueIfFull bool) {
	var waiting queueList
	for misses := 0; ns.ready.first != nil && misses < maxMisses && (continueIfFull || ns.providers.hasCapacity(priorityNotification)); {
		q := ns.ready.first
		ns.ready.first, q.next = q.next, nil
		if ns.sendNext(q) {
			misses = 0
			continue
		}
		misses++
		waiting.push(q)
	}
	ns.ready.join(waiting)
}

// sendNext sends the first notification of a queue, drops it if no provider wants it, or pauses the queue during an upgrade. It returns
// false if the queue must wait for a provider.
func (ns *notificationSender) sendNext(q *clientQueue) bool {
	if ns.upgradeHold.applies(q.key) {
		ns.paused = append(ns.paused, q)
		return true
	}
	n := q.first
	p, lease, state := ns.providers.pick(&n.requirements, allowUnhealthy)
	switch state {
	case available:
	case notWanted:
		ns.remove(n)
		return true
	case busy:
		return false
	case unavailable:
		n.tried = n.tried[:0] // No other provider is left, so allow the failed ones again.
		return false
	}
	return ns.sendTo(q, p, lease)
}

// sendTo sends the first notification of a queue to a provider. It returns false if the provider could not take it.
func (ns *notificationSender) sendTo(q *clientQueue, p *provider, lease balancer.Lease) bool {
	n := q.first
	n.provider, n.lease, q.inFlight = p, lease, true
	n.conn = ns.providers.beginCall(p, &n.requirements)
	n.inFlightAtSend, n.sentVersion = p.hookCallsInFlight, p.versions.negotiatedFor(n.version)
	err := n.conn.Call(grpcrelay.OwnCall{
		Header: n.header, Path: hook.Method{Version: n.sentVersion, Hook: n.hook}.Path(), Message: n.message,
		Timeout: deliveryTimeout, Done: n.done,
	})
	if err != nil {
		q.inFlight = false
		ns.providers.endCall(p, &n.requirements)
		n.lease.Done(healthUnchanged)
		return false
	}
	return true
}

// remove removes the first notification of its queue, delivered or not.
func (ns *notificationSender) remove(n *notification) {
	q := n.queue
	if q.first = n.next; q.first != nil {
		ns.ready.push(q)
	} else {
		delete(ns.byClient, q.key)
	}
	ns.release(n)
}

// release frees a notification that has left its queue.
func (ns *notificationSender) release(n *notification) {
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

// dropAll discards the undelivered notifications when the upstream stops, and counts them as dropped.
func (ns *notificationSender) dropAll() {
	for _, q := range ns.byClient {
		for n := q.first; n != nil; n = n.next {
			ns.stats.notificationsDropped[n.hook].Add(1)
		}
	}
	ns.byClient, ns.ready, ns.paused = make(map[balancer.Key]*clientQueue), queueList{}, nil
}

// releaseMemory returns the notifications' memory to the budget, after dropAll.
func (ns *notificationSender) releaseMemory() {
	ns.memory.Add(-ns.bytes)
	ns.memory.Settle() // Returns what the meter has reserved in advance.
	ns.bytes = 0
}
