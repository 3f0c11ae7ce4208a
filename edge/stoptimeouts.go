package edge

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// A quick stop is the default shutdown; setting drain.over or drain.delay turns it off. It assumes that no other edge serves the devices,
// which therefore stay offline until this process has ended. So it abandons slow work before drain.deadline. That work is transfers (HTTP
// requests and gRPC calls in progress) and notifications (hook calls that were acknowledged early, but are not yet delivered).

const (
	// maxStopWait is how long a quick stop, after disconnecting the last device, waits for transfers and stalled notifications.
	// Even a very slow network completes two round trips in this time.
	maxStopWait = 10 * time.Second
	// progressInterval is the time between two checks for progress.
	progressInterval = 250 * time.Millisecond
	// The remedies are logged when a stop abandons work.
	transferRemedy     = "use mqedge upgrade instead of a restart, or raise drain.deadline above its default"
	notificationRemedy = "use mqedge upgrade instead of a restart, or set drain.over to wait until drain.deadline"
)

var errDevicesOffline = errors.New("devices are offline")

// stopTimeouts limit how long a quick stop waits for unfinished work. The zero value, for all other shutdowns, sets no limit.
type stopTimeouts struct {
	offlineSince     time.Time // When the last device is disconnected.
	waitForTransfers bool      // drain.deadline is above its default, so transfers may run until that deadline.
}

// forTransfers returns a context that also ends when the time for transfers is up, but no earlier than atLeast from now.
func (t stopTimeouts) forTransfers(ctx context.Context, atLeast time.Duration) (context.Context, context.CancelFunc) {
	if t.offlineSince.IsZero() || t.waitForTransfers {
		return context.WithCancel(ctx)
	}
	left := time.Until(t.offlineSince.Add(maxStopWait))
	return context.WithTimeoutCause(ctx, max(left, atLeast), errDevicesOffline)
}

// forNotifications returns a context that also ends when an upstream has stalled in delivering its notifications.
func (t stopTimeouts) forNotifications(ctx context.Context, c *calls) (context.Context, context.CancelFunc) {
	return t.untilStalled(ctx, func() bool {
		_, stall := c.carrier.Backlog()
		return stall >= maxStopWait
	})
}

// forPrevious returns a context that also ends when the stop should no longer wait for the process that this one has replaced. stalled
// is true if that process's notifications are stuck, or if it has none. It may still have transfers, so waitForTransfers applies too.
func (t stopTimeouts) forPrevious(ctx context.Context, stalled func() bool) (context.Context, context.CancelFunc) {
	return t.untilStalled(ctx, func() bool { return !t.waitForTransfers && stalled() })
}

// untilStalled returns a context that also ends when some work is stalled, and devices have been offline for maxStopWait. stalled must
// return true twice in a row, because work can seem stalled at the moment when it resumes.
func (t stopTimeouts) untilStalled(ctx context.Context, stalled func() bool) (context.Context, context.CancelFunc) {
	if t.offlineSince.IsZero() {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for wasStalled := false; ctx.Err() == nil; beat.Sleep(ctx, progressInterval) {
			isStalled := stalled()
			if wasStalled && isStalled && time.Since(t.offlineSince) >= maxStopWait {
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

// quickStopTimedOut reports whether a context from [stopTimeouts] has ended because devices are offline.
func quickStopTimedOut(ctx context.Context) bool {
	return errors.Is(context.Cause(ctx), errDevicesOffline)
}

// deliversNotifications reports whether this process has early-acknowledged notifications that make progress. A replaced process sends
// the result to its successor, for [stopTimeouts.forPrevious].
func deliversNotifications(current *currentGeneration) bool {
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
