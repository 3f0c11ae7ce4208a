package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// A notification is a hook call that mqedge has already acknowledged to EMQX, and must now deliver to a provider (hook server) by itself.
// It is dropped after a few failed attempts. Attempts do not count during an outage, in which all notifications of a hook fail; see
// [outageDetector].

const (
	// baseRetryDelay is the pause before a retry. It is doubled for each failed attempt that has counted.
	baseRetryDelay = 200 * time.Millisecond
	// outageRetries is how many notifications of a hook are retried in each tick (100 ms) of an outage, to detect its end.
	outageRetries = 2
)

// handleResponse ends an attempt. It removes the notification after a success, and otherwise schedules a retry or drops it.
func (ns *notificationSender) handleResponse(n *notification, r grpcrelay.Response) {
	p, now := n.provider, time.Now()
	n.queue.inFlight = false
	ns.providers.endCall(p, &n.requirements)
	if !r.Unprocessed {
		r.Unprocessed = ns.loader.suspectWrongVersion(now, p, &n.requirements, n.sentVersion, r.Code)
	}
	// The status text is logged, so remove the request's values from it.
	res := ns.classify(now, n, r).redacted(ns.rules, hook.Method{Version: n.version, Hook: n.hook}, n.message)
	p.recordDuration(now, sample{hook: n.hook, load: n.inFlightAtSend, took: r.Took, timeout: deliveryTimeout}, res)
	p.recordHealth(n.hook, res, r.Took, &n.lease)
	if res.kind == resultOK {
		ns.progressedAt = now
		ns.outages.recordDelivery(now, n.hook)
		ns.remove(n)
		return
	}
	if res.kind != resultInconclusive {
		ns.providers.reportFailure(p, n.header.Path(), res)
	}
	counts := sendCounts{countedSends: n.countedFailures + 1} // Includes this attempt, which decideRetry may exempt.
	counts, next := decideRetry(counts, failedSend{cause: ns.recordFailedSend(now, n, r), code: r.Code, isNotification: true})
	n.countedFailures = counts.countedSends
	if next.avoid {
		n.tried = append(n.tried, p.id)
	}
	if !next.again {
		ns.stats.notificationsDropped[n.hook].Add(1)
		ns.remove(n)
		return
	}
	n.queue.retryAt = now.Add(baseRetryDelay << n.countedFailures)
	ns.paused = append(ns.paused, n.queue)
}

// classify rates a response. Only resultFailed counts against the provider's health; see [resultKind].
func (ns *notificationSender) classify(now time.Time, n *notification, r grpcrelay.Response) result {
	p := n.provider
	res := result{kind: resultRejected, code: r.Code, text: r.Text}
	switch {
	case r.Code == codes.OK:
		res.kind = resultOK
	case r.Unprocessed, !n.conn.Ready() && r.Code == codes.Unavailable:
		res.kind = resultInconclusive
	default:
		res.fromProvider = isHandlerError(r.Code) || r.Code == codes.ResourceExhausted
		// An outage causes endless retries. If they counted as failures, they could eject a provider whose other hooks work.
		probesOutage := n.hasFailed && ns.outages.active(now, n.hook)
		if probesOutage || p.responsive() || ns.providers.merelyBusy(p, n.hook, r.Code, r.Took) {
			res.kind = resultTolerated
		} else if transient(r.Code) {
			res.kind = resultFailed
		}
		if isHandlerError(r.Code) {
			res.suspectedClient = n.key
		}
	}
	return res
}

// recordFailedSend updates the provider's concurrency limit and ns.outages after a failed attempt, and returns the cause of the failure.
func (ns *notificationSender) recordFailedSend(now time.Time, n *notification, r grpcrelay.Response) cause {
	switch {
	case r.Unprocessed:
		return causeUnsent
	case r.Code == codes.ResourceExhausted && n.refusals < maxUnprocessed && n.provider.limit.reduceAfterRefusal(n.inFlightAtSend):
		n.refusals++ // The provider seems overloaded. But the message may just be too large, so these retries are limited.
		return causeRefused
	case !transient(r.Code):
		return causeStatus
	}
	firstFailure := !n.hasFailed
	ns.outages.recordFailure(now, n.hook, r.Code, firstFailure)
	n.hasFailed = true
	// While new notifications are dropped for lack of capacity, failures count even in an outage. Otherwise notifications that can never
	// succeed could fill the queues for ever.
	if ns.outages.active(now, n.hook) && !ns.overflowed {
		return causeOutage
	}
	return causeStatus
}

// tick resumes deliveries whose retry is due. Each MQTT client has its own queue, which waits in ns.paused after a failure.
func (ns *notificationSender) tick(now time.Time) {
	ns.memory.Settle() // Returns unused memory to the budget.
	var retries [maxHooks]int
	waiting := ns.paused[:0]
	for _, q := range ns.paused {
		n := q.first
		due := !now.Before(q.retryAt)
		if due && n.hasFailed && ns.outages.active(now, n.hook) {
			retries[n.hook]++
			due = retries[n.hook] <= outageRetries
		}
		if due {
			ns.ready.push(q)
		} else {
			waiting = append(waiting, q)
		}
	}
	clear(ns.paused[len(waiting):])
	ns.paused = waiting
}
