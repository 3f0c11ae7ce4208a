package exhook

import "time"

// QueueStatus describes the calls of one priority that wait for a provider (gRPC server). Calls in flight are not included.
type QueueStatus struct {
	Name          string  `json:"name"`
	Waiting       int     `json:"waiting"`
	OldestSeconds float64 `json:"oldest_seconds"` // The time since the call that has waited longest arrived, or 0.
	Failing       bool    `json:"failing"`        // Only for notifications: a hook has an outage, so its deliveries keep failing.
}

// Acknowledged reports whether this is the queue of notifications: hook calls that mqedge has answered itself, and delivers later.
func (q QueueStatus) Acknowledged() bool { return q.Name == priorityNotification.String() }

// backlogStatus is the cached status of the backlog, which is the queue of notifications.
type backlogStatus struct {
	QueueStatus
	measuredAt time.Time
}

// Measuring the backlog visits every MQTT client that has notifications, and blocks the event loop meanwhile. With more than largeBacklog
// such clients, it is done only once per largeBacklogInterval.
const (
	largeBacklog         = 4096
	largeBacklogInterval = time.Second
)

// queues describes all queues, including the empty ones, in the order in which they are served.
func (d *dispatcher) queues(notifications QueueStatus) []QueueStatus {
	all := make([]QueueStatus, numPriorities)
	for i, p := range servingOrder(d.sessionQueueFirst) {
		q := &d.waiting[p]
		all[i] = QueueStatus{Name: p.String(), Waiting: q.length}
		if q.first != nil {
			all[i].OldestSeconds = q.first.rpc.Took().Seconds()
		}
	}
	all[priorityNotification] = notifications // Its position is the same in every order.
	return all
}

// measureBacklog describes the waiting notifications. For a large backlog, it reuses a recent measurement.
func (ns *notificationSender) measureBacklog(now time.Time, previous backlogStatus) backlogStatus {
	if len(ns.byClient) > largeBacklog && now.Sub(previous.measuredAt) < largeBacklogInterval {
		return previous
	}
	s := QueueStatus{Name: priorityNotification.String(), Waiting: ns.length}
	oldest := now.UnixNano()
	for _, q := range ns.byClient {
		n := q.first
		// ns.outages can stay active until the next success. Report that only while a failed notification is still queued.
		if n.hasFailed && !s.Failing {
			s.Failing = ns.outages.active(now, n.hook)
		}
		if q.inFlight {
			s.Waiting--
			n = n.next
		}
		if n != nil {
			oldest = min(oldest, n.acknowledgedAt)
		}
	}
	s.OldestSeconds = now.Sub(time.Unix(0, oldest)).Seconds()
	return backlogStatus{s, now}
}
