package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/budget"
)

// notifications are acknowledged to EMQX before their delivery. Each client has a queue with one notification in flight,
// so they arrive in order.
type notifications struct {
	byClient map[balancer.Key]*clientQueue
	first    *clientQueue // queues whose first notification can be sent
	last     *clientQueue
	length   int // all notifications, including those in flight
	bytes    int
	memory   budget.Meter   // is charged for bytes
	paused   []*clientQueue // queues that wait before a retry, or because of hold
	free     []*notification
	hold     hold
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
	u        *Upstream
	queue    *clientQueue
	header   *grpcrelay.Header
	message  []byte
	attempts int
	provider *provider
	lease    balancer.Lease
	done     func(grpcrelay.Response)
	next     *notification

	acknowledged int64 // Unix time in nanoseconds
}

const (
	firstRetryDelay      = 200 * time.Millisecond
	maxFreeNotifications = 1024
	maxKeptMessage       = 4 << 10
	notificationOverhead = 256 // memory in addition to the message
)

// idle reports whether everything is delivered.
func (ns *notifications) idle() bool { return ns.length == 0 }

// queueNotification acknowledges a notification and queues it for delivery.
func (u *Upstream) queueNotification(c *call) {
	ns := &u.notifications
	size := len(c.rpc.Message()) + notificationOverhead
	full := ns.length >= u.rules.maxNotifications && !ns.hold.all // the wait for the previous process must not cost notifications
	if u.stopping || full || ns.bytes+size > u.rules.maxNotificationBytes || !ns.take(size) {
		u.stats.earlyDropped[c.hook].Add(1)
		c.rpc.Reply([]byte(hook.EmptySuccess))
		return
	}
	u.stats.earlyQueued[c.hook].Add(1)
	n := ns.newNotification(u)
	n.message = append(n.message[:0], c.rpc.Message()...)
	n.header, n.attempts, n.acknowledged = c.rpc.Header(), 0, time.Now().UnixNano()
	n.hook, n.version, n.class, n.key, n.node, n.early = c.hook, c.version, c.class, c.key, c.node, true
	if fields, ok := hook.Scan(c.method, n.message); ok {
		n.topic = fields.Topic
	}
	ns.length++
	ns.bytes += size
	c.rpc.Reply([]byte(hook.EmptySuccess))

	q := ns.queueOf(n.key)
	n.queue = q
	if q.first == nil {
		q.first, q.last = n, n
		ns.ready(q)
		u.tryWaiting = true
		return
	}
	q.last.next, q.last = n, n
}

// queueOf returns the queue of a client, which may be new and empty.
func (ns *notifications) queueOf(client balancer.Key) *clientQueue {
	q := ns.byClient[client]
	if q == nil {
		q = &clientQueue{key: client}
		ns.byClient[client] = q
	}
	return q
}

// take charges the budget for a notification, and reports whether it fits.
func (ns *notifications) take(size int) bool {
	fits := ns.memory.Take(size)
	if !fits {
		ns.memory.CountRefusal()
	}
	return fits
}

func (ns *notifications) newNotification(u *Upstream) *notification {
	if last := len(ns.free) - 1; last >= 0 {
		n := ns.free[last]
		ns.free = ns.free[:last]
		return n
	}
	n := &notification{u: u}
	n.done = n.answered
	return n
}

// ready appends a queue to those that can be sent.
func (ns *notifications) ready(q *clientQueue) {
	if ns.last != nil {
		ns.last.next = q
	} else {
		ns.first = q
	}
	ns.last = q
}

// sendNotifications sends as many as providers take. Queues that must wait go to the end, so that those for a busy
// provider do not hold up the others.
func (u *Upstream) sendNotifications() {
	ns := &u.notifications
	misses := 0
	var first, last *clientQueue // must wait on
	for q := ns.first; q != nil && misses < maxMisses && u.hasCapacity(&requirements{class: notifying, early: true}); q = ns.first {
		if ns.first, q.next = q.next, nil; ns.first == nil {
			ns.last = nil
		}
		if u.sendNext(q) {
			misses = 0
			continue
		}
		misses++
		if last != nil {
			last.next = q
		} else {
			first = q
		}
		last = q
	}
	if last == nil {
		return
	}
	if ns.last != nil {
		ns.last.next = first
	} else {
		ns.first = first
	}
	ns.last = last
}

// sendNext sends the first notification of a queue. It returns false if that must wait.
func (u *Upstream) sendNext(q *clientQueue) bool {
	if ns := &u.notifications; ns.hold.applies(q.key) {
		ns.paused = append(ns.paused, q)
		return true
	}
	n := q.first
	p, lease, state := u.pick(&n.requirements, true)
	switch state {
	case available:
	case notWanted:
		u.removeNotification(n)
		return true
	default:
		n.tried = n.tried[:0] // they may do better next time
		return false
	}
	n.provider, n.lease, q.inFlight = p, lease, true
	p.begin(n.class)
	p.window.inFlight++
	err := p.conn.Call(grpcrelay.OwnCall{
		Header: n.header, Path: hook.Method{Version: n.version, Hook: n.hook}.Path(), Message: n.message, Timeout: deliveryTimeout, Done: n.done,
	})
	if err != nil {
		q.inFlight = false
		u.ended(p, n.class)
		p.window.end(time.Now(), 0, result{inconclusive: true})
		n.lease.Done(balancer.Broken)
		return false
	}
	return true
}

// answered handles the provider's response.
func (n *notification) answered(r grpcrelay.Response) {
	u, p := n.u, n.provider
	n.queue.inFlight = false
	u.ended(p, n.class)
	v := result{ok: r.Code == codes.OK, code: r.Code, text: r.Text}
	closed := p.conn == nil || !p.conn.Ready()
	switch {
	case v.ok:
	case r.Unprocessed, closed && r.Code == codes.Unavailable:
		v.inconclusive = true
	default:
		v.failure = isProviderFailure(r.Code) || r.Code == codes.Canceled
		v.fromProvider = r.Code == codes.Internal || r.Code == codes.Unknown || r.Code == codes.ResourceExhausted
	}
	p.window.end(time.Now(), r.Took, v)
	v = v.redacted(hook.Method{Version: n.version, Hook: n.hook}, n.message)
	p.record(n.hook, v, r.Took, &n.lease)
	if v.ok {
		u.removeNotification(n)
		return
	}
	if !v.inconclusive {
		u.recordFailure(p, n.header.Path(), v)
	}
	f := setback{cause: causeStatus, code: r.Code, early: true}
	if r.Unprocessed {
		f.cause = causeUnsent
	}
	s, next := retry(sends{counted: n.attempts + 1}, f)
	if n.attempts = s.counted; next.avoid {
		n.tried = append(n.tried, p.id)
	}
	if !next.again {
		u.stats.earlyDropped[n.hook].Add(1)
		u.removeNotification(n)
		return
	}
	n.queue.retryAt = time.Now().Add(firstRetryDelay << n.attempts)
	u.notifications.paused = append(u.notifications.paused, n.queue)
}

// tick makes queues ready whose retry is due.
func (ns *notifications) tick(now time.Time) {
	ns.memory.Settle()
	waiting := ns.paused[:0]
	for _, q := range ns.paused {
		if now.Before(q.retryAt) {
			waiting = append(waiting, q)
		} else {
			ns.ready(q)
		}
	}
	clear(ns.paused[len(waiting):])
	ns.paused = waiting
}

// removeNotification removes the first notification of its queue, delivered or not.
func (u *Upstream) removeNotification(n *notification) {
	ns, q := &u.notifications, n.queue
	if q.first = n.next; q.first != nil {
		ns.ready(q)
	} else {
		delete(ns.byClient, q.key)
	}
	ns.release(n)
}

// release frees a notification that has left its queue.
func (ns *notifications) release(n *notification) {
	ns.length--
	ns.bytes -= len(n.message) + notificationOverhead
	ns.memory.Add(-len(n.message) - notificationOverhead)
	n.requirements = requirements{tried: n.tried[:0]}
	n.queue, n.header, n.provider, n.next = nil, nil, nil, nil
	if cap(n.message) <= maxKeptMessage && len(ns.free) < maxFreeNotifications {
		ns.free = append(ns.free, n)
	}
}

// dropAll counts what is not delivered when the upstream ends.
func (ns *notifications) dropAll(u *Upstream) {
	for _, q := range ns.byClient {
		for n := q.first; n != nil; n = n.next {
			u.stats.earlyDropped[n.hook].Add(1)
		}
	}
	ns.byClient, ns.first, ns.last, ns.paused = make(map[balancer.Key]*clientQueue), nil, nil, nil
}

// releaseAll ends the charge for the notifications that dropAll has dropped.
func (ns *notifications) releaseAll() {
	ns.memory.Add(-ns.bytes)
	ns.memory.Settle()
	ns.bytes = 0
}
