package exhook

import (
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// A notification is a hook call that mqedge has acknowledged to EMQX, but has yet to deliver. In an upgrade, the previous process passes
// its notifications to the next process in batches, except those in flight.
//
// The notifications about one MQTT client must stay in order. So the next process holds back a client's notifications while the previous
// process still has any for that client.

// PassedNotifications is one batch for the next process. Fields may only be added, because that process may be another version.
type PassedNotifications struct {
	Headers       []grpcrelay.SavedHeader
	Notifications []SavedNotification // those of one client follow each other, oldest first
	Pending       []balancer.Key      // The clients for which a later batch may have more, sorted.
	AllPending    bool                // A later batch may have more for any client.
}

// SavedNotification is a notification in a batch.
type SavedNotification struct {
	Header       int // index into Headers
	Message      []byte
	Acknowledged int64 // When mqedge acknowledged it, in Unix nanoseconds.
	Attempts     int
}

// upgradeHold says which notifications must not be sent, because of an upgrade.
type upgradeHold struct {
	// Set in the next process:
	allClients bool                  // The previous process may have notifications for any client.
	clients    map[balancer.Key]bool // It still has some for these clients.

	// Set in the previous process:
	handedOver bool // The next process sends all notifications.
}

func (h *upgradeHold) applies(client balancer.Key) bool {
	return h.allClients || h.handedOver || h.clients[client]
}

const maxBatchBytes = 4 << 20

// takeBatch removes a batch for the next process, and stops deliveries in this process.
func (ns *notificationSender) takeBatch() PassedNotifications {
	ns.upgradeHold.handedOver = true
	batch := PassedNotifications{AllPending: ns.upgradeHold.allClients}
	headers := make(map[*grpcrelay.Header]int)
	size := 0
	for _, q := range ns.byClient {
		next := q.firstWaiting()
		for *next != nil && size < maxBatchBytes {
			n := *next
			if _, known := headers[n.header]; !known {
				headers[n.header] = len(batch.Headers)
				batch.Headers = append(batch.Headers, n.header.Save())
			}
			batch.Notifications = append(batch.Notifications, SavedNotification{headers[n.header], slices.Clone(n.message), n.acknowledgedAt, n.countedFailures})
			size += len(n.message) + notificationOverhead
			*next = n.next
			ns.release(n)
		}
		switch {
		case q.first == nil:
			delete(ns.byClient, q.key)
		case q.first.next == nil: // The batch may have taken q.last.
			q.last = q.first
		}
	}
	batch.Pending = slices.AppendSeq(slices.Collect(maps.Keys(ns.byClient)), maps.Keys(ns.upgradeHold.clients))
	slices.Sort(batch.Pending)
	ns.rebuildLists()
	return batch
}

// returnBatch undoes takeBatch.
func (ns *notificationSender) returnBatch(batch PassedNotifications) {
	ns.upgradeHold.handedOver = false
	ns.merge(batch)
}

// addBatch receives a batch in the next process. pending is batch.Pending as a set, built outside the event loop.
func (ns *notificationSender) addBatch(batch PassedNotifications, pending map[balancer.Key]bool) {
	ns.upgradeHold.allClients, ns.upgradeHold.clients = batch.AllPending, pending
	ns.merge(batch)
}

// merge inserts a batch into the clients' queues, in the order of acknowledgement. Appending is not enough: EMQX may have had connections
// to both processes at once, so their notifications can interleave. Size limits do not apply, because nothing may be dropped.
func (ns *notificationSender) merge(batch PassedNotifications) {
	headers := make([]*grpcrelay.Header, len(batch.Headers))
	for i, h := range batch.Headers {
		headers[i] = grpcrelay.NewHeader(h.Path, h.Fields...)
	}
	var q *clientQueue
	var at **notification // Where the search for the next insertion point in q continues.
	for _, s := range batch.Notifications {
		m, _ := hook.ParseMethod(headers[s.Header].Path()) // the previous process has checked it and the message
		ns.memory.Add(len(s.Message) + notificationOverhead)
		n := ns.newNotification(headers[s.Header], m, s.Message)
		n.countedFailures, n.acknowledgedAt = s.Attempts, s.Acknowledged
		if q == nil || q.key != n.key {
			q = ns.queueOf(n.key)
			at = q.firstWaiting()
		}
		for *at != nil && (*at).acknowledgedAt <= n.acknowledgedAt {
			at = &(*at).next
		}
		n.queue, n.next, *at = q, *at, n
		if n.next == nil {
			q.last = n
		}
		at = &n.next
	}
	ns.rebuildLists()
}

// firstWaiting returns the link to the first notification that is not in flight.
func (q *clientQueue) firstWaiting() **notification {
	if q.inFlight {
		return &q.first.next
	}
	return &q.first
}

// rebuildLists rebuilds ns.ready and ns.paused after queues were added or removed. tick decides which queues are ready.
func (ns *notificationSender) rebuildLists() {
	ns.ready, ns.paused = queueList{}, nil
	for _, q := range ns.byClient {
		q.next = nil
		if !q.inFlight {
			ns.paused = append(ns.paused, q)
		}
	}
	ns.tick(time.Now())
}
