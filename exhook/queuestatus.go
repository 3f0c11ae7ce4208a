package exhook

import "time"

// QueueStatus describes the calls of one priority that wait for a provider (gRPC server). Calls in flight are not included.
type QueueStatus struct {
	Name          string  `json:"name"`
	Waiting       int     `json:"waiting"`
	OldestSeconds float64 `json:"oldest_seconds"` // The time since the call that has waited longest arrived, or 0.
	Failing       bool    `json:"failing"`        // Deliveries fail because of an outage. It is only set for early_ack.
}

// Acknowledged reports whether this is the early_ack queue. It has notifications: hook calls that mqedge has already acknowledged to EMQX.
func (q QueueStatus) Acknowledged() bool { return q.Name == priorityAcknowledged.String() }

// backlog is the cached status of the early_ack queue.
type backlog struct {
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
func (d *dispatcher) queues(acknowledged QueueStatus) []QueueStatus {
	all := make([]QueueStatus, priorities)
	for i, p := range order(d.longLogins) {
		q := &d.waiting[p]
		all[i] = QueueStatus{Name: p.String(), Waiting: q.length}
		if q.first != nil {
			all[i].OldestSeconds = q.first.rpc.Took().Seconds()
		}
	}
	all[priorityAcknowledged] = acknowledged
	return all
}

// backlog measures the notifications that wait, unless the previous measurement is recent enough.
func (ns *notificationQueue) backlog(now time.Time, previous backlog) backlog {
	if len(ns.byClient) > largeBacklog && now.Sub(previous.measuredAt) < largeBacklogInterval {
		return previous
	}
	s := QueueStatus{Name: priorityAcknowledged.String(), Waiting: ns.length}
	oldest := now.UnixNano()
	for _, q := range ns.byClient {
		n := q.first
		// An outage can last until a delivery succeeds, even if the failed notifications are long gone. Report it only while one is queued.
		if n.failed && !s.Failing {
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
	return backlog{s, now}
}
