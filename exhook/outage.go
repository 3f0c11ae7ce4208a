package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// outageDetector guesses why the delivery of notifications fails. A notification is a hook call that mqedge acknowledges to EMQX at
// once, and delivers to a hook server later.
//
// If one notification is at fault, it should be dropped after a few attempts. If the hook servers cannot process any notification, that is
// an outage, and failed attempts should not count. The gRPC status does not tell the two apart: Python's grpcio, for example, responds with
// UNKNOWN to every exception.
type outageDetector struct {
	byHook      [maxHooks]failureStreak
	deliveredAt time.Time // The latest success of any hook.
}

// failureStreak has a hook's failures since its latest success.
type failureStreak struct {
	since          time.Time
	notifications  int  // How many different notifications have failed.
	gotUnavailable bool // The latest status was UNAVAILABLE, which clearly blames the hook server.
}

const (
	// A streak becomes an outage after minOutage. This gives other notifications time to succeed, but is shorter than the first retry delay.
	minOutage = 300 * time.Millisecond
	// Unless the status is UNAVAILABLE, an outage is doubtful if only one notification has failed, or if other hooks succeed: the cause may
	// be a bug in the hook's handler. Such an outage ends after maxDoubtfulOutage, because a failing notification holds up
	// its client's later notifications.
	maxDoubtfulOutage = 10 * time.Second
)

func (o *outageDetector) recordDelivery(now time.Time, h hook.Hook) {
	o.byHook[h], o.deliveredAt = failureStreak{}, now
}

func (o *outageDetector) recordFailure(now time.Time, h hook.Hook, code codes.Code, newNotification bool) {
	current := &o.byHook[h]
	current.gotUnavailable = code == codes.Unavailable
	if !newNotification { // It has failed before.
		return
	}
	if current.notifications == 0 {
		current.since = now
	}
	current.notifications++
}

// active reports whether the hook's streak is an outage.
func (o *outageDetector) active(now time.Time, h hook.Hook) bool {
	current := o.byHook[h]
	lasted := now.Sub(current.since)
	if current.notifications == 0 || lasted < minOutage {
		return false
	}
	// A success soon after the first failure may have been in flight already, and proves nothing.
	otherHooksSucceed := o.deliveredAt.Sub(current.since) > recentWindow
	doubtful := !current.gotUnavailable && (current.notifications == 1 || otherHooksSucceed)
	return !doubtful || lasted < maxDoubtfulOutage
}
