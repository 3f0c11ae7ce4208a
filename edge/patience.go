package edge

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// maxStopWait is how long devices stay offline for requests and calls, and for notifications that make no progress. It is two round trips
	// of a slow network.
	maxStopWait = 10 * time.Second
	// progressInterval is the time between two checks for progress.
	progressInterval = 250 * time.Millisecond
	// The remedies are logged with whatever a stop gives up.
	transferRemedy     = "use mqedge upgrade instead of a restart, or raise drain.deadline above its default"
	notificationRemedy = "use mqedge upgrade instead of a restart, or set drain.over to wait until drain.deadline"
)

var errDevicesOffline = errors.New("devices are offline")

// patience decides how long a stop waits for unfinished work. The devices that a quick stop has disconnected stay offline until the process
// has ended, so it gives some work up. The zero value, for all other stops, never does.
type patience struct {
	offlineSince  time.Time // When the last device is disconnected.
	longTransfers bool      // The file asks to wait for requests and calls all the same.
}

// forTransfers returns a context that also ends when the stop gives requests and calls up, but not within atLeast.
func (p patience) forTransfers(ctx context.Context, atLeast time.Duration) (context.Context, context.CancelFunc) {
	if p.offlineSince.IsZero() || p.longTransfers {
		return context.WithCancel(ctx)
	}
	left := time.Until(p.offlineSince.Add(maxStopWait))
	return context.WithTimeoutCause(ctx, max(left, atLeast), errDevicesOffline)
}

// forNotifications returns a context that also ends when the stop gives the early-acknowledged notifications of an upstream up.
func (p patience) forNotifications(ctx context.Context, c *calls) (context.Context, context.CancelFunc) {
	return p.watch(ctx, func() bool {
		_, stall := c.carrier.Backlog()
		return stall >= maxStopWait
	})
}

// forPrevious returns a context that also ends when the stop gives the work of the previous process up. stalled reports what that has said
// about its notifications.
func (p patience) forPrevious(ctx context.Context, stalled func() bool) (context.Context, context.CancelFunc) {
	return p.watch(ctx, func() bool { return !p.longTransfers && stalled() })
}

// watch returns a context that also ends when some work is stalled, and devices have been offline for maxStopWait. stalled must say so twice
// in a row, because work can seem stalled at the moment when it resumes.
func (p patience) watch(ctx context.Context, stalled func() bool) (context.Context, context.CancelFunc) {
	if p.offlineSince.IsZero() {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for wasStalled := false; ctx.Err() == nil; beat.Sleep(ctx, progressInterval) {
			isStalled := stalled()
			if wasStalled && isStalled && time.Since(p.offlineSince) >= maxStopWait {
				cancel(errDevicesOffline)
			}
			wasStalled = isStalled
		}
	}()
	return ctx, func() {
		cancel(nil)
		<-ended
	}
}

// gaveUp reports whether a context of a [patience] has ended because devices are offline.
func gaveUp(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errDevicesOffline) }

// deliversNotifications reports whether this process has early-acknowledged notifications that make progress. A replaced process tells the
// next one, whose quick stop waits for nothing else beyond maxStopWait.
func deliversNotifications(current *inForce) bool {
	for _, up := range current.Load().upstreams {
		if up.calls == nil {
			continue
		}
		if left, stall := up.calls.carrier.Backlog(); left > 0 && stall < maxStopWait {
			return true
		}
	}
	return false
}
