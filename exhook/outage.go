package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// outages guesses why the delivery of notifications fails. A notification is a hook call that mqedge has already acknowledged to EMQX.
//
// If one notification is at fault, it should be dropped after a few attempts. If the hook servers cannot process any notification, that is
// an outage, and failed attempts should not count. The gRPC status does not tell the two apart: Python's grpcio, for example, responds with
// UNKNOWN to every exception.
//
// A hook's outage begins when a notification first fails, and ends when any notification of that hook succeeds.
type outages struct {
	byHook      [hookSlots]outage
	deliveredAt time.Time // The latest success of any hook.
}

type outage struct {
	since          time.Time // It is zero if there is no outage.
	notifications  int       // How many different notifications have failed.
	gotUnavailable bool      // The latest status was UNAVAILABLE, which clearly blames the hook server.
}

const (
	// minOutage delays the start of an outage, so that other notifications have time to succeed. It is shorter than the first retry delay.
	minOutage = 300 * time.Millisecond
	// Unless the status is UNAVAILABLE, an outage is doubtful if only one notification has failed, or if other hooks succeed: the cause may
	// be a bug in the hook's handler. maxDoubtfulOutage ends such an outage early, because a failing notification holds up the later
	// notifications of its client.
	maxDoubtfulOutage = 10 * time.Second
)

func (o *outages) recordDelivery(now time.Time, h hook.Hook) {
	o.byHook[h], o.deliveredAt = outage{}, now
}

func (o *outages) recordFailure(now time.Time, h hook.Hook, code codes.Code, firstFailure bool) {
	current := &o.byHook[h]
	current.gotUnavailable = code == codes.Unavailable
	if !firstFailure {
		return
	}
	if current.notifications == 0 {
		current.since = now
	}
	current.notifications++
}

func (o *outages) active(now time.Time, h hook.Hook) bool {
	current := o.byHook[h]
	lasted := now.Sub(current.since)
	if current.notifications == 0 || lasted < minOutage {
		return false
	}
	otherHooksSucceed := o.deliveredAt.Sub(current.since) > recentAnswer // Earlier successes may have been in flight at the start.
	doubtful := !current.gotUnavailable && (current.notifications == 1 || otherHooksSucceed)
	return !doubtful || lasted < maxDoubtfulOutage
}
