package exhook

import (
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// outages tells whether acknowledged notifications fail because the providers can store none, or because of their content. A status does not
// show that: grpcio responds with UNKNOWN to every exception. An outage of a hook begins when a notification fails for the first time, and
// ends when any notification of that hook succeeds.
type outages struct {
	byHook      [hookSlots]outage
	deliveredAt time.Time // The latest success of any hook.
}

type outage struct {
	since         time.Time // It is zero if there is no outage.
	notifications int       // How many have failed.
	stated        bool      // The latest status says that the provider is at fault.
}

const (
	// minOutage gives other notifications time to succeed. It is shorter than the delay before the first retry.
	minOutage = 300 * time.Millisecond
	// maxDoubtfulOutage is how long notifications wait if a bug in the handler is as likely as an outage, because only one of them has failed
	// or because other hooks succeed. They hold up the later notifications of their clients.
	maxDoubtfulOutage = 10 * time.Second
)

func (o *outages) delivered(now time.Time, h hook.Hook) {
	o.byHook[h], o.deliveredAt = outage{}, now
}

func (o *outages) failed(now time.Time, h hook.Hook, code codes.Code, firstFailure bool) {
	current := &o.byHook[h]
	current.stated = code == codes.Unavailable
	if !firstFailure {
		return
	}
	if current.notifications == 0 {
		current.since = now
	}
	current.notifications++
}

// affect reports whether the hook has an outage.
func (o *outages) affect(now time.Time, h hook.Hook) bool {
	current := o.byHook[h]
	lasted := now.Sub(current.since)
	if current.notifications == 0 || lasted < minOutage {
		return false
	}
	otherHooksSucceed := o.deliveredAt.Sub(current.since) > recentAnswer // Earlier ones may have been in flight.
	doubtful := !current.stated && (current.notifications == 1 || otherHooksSucceed)
	return !doubtful || lasted < maxDoubtfulOutage
}
