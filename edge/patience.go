package edge

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/proxy"
)

const (
	// maxStopStall is how long devices stay offline for work that makes no progress. It is two round trips of a slow network.
	maxStopStall = 10 * time.Second
	// progressInterval is the time between two checks for progress.
	progressInterval = 250 * time.Millisecond
	// stallRemedy is logged with whatever a stop gives up.
	stallRemedy = "use mqedge upgrade instead of a restart, or set drain.over to wait until drain.deadline"
)

var errStalled = errors.New("no progress")

// patience decides how long a stop waits for unfinished work. The devices that a quick stop has disconnected stay offline until the process
// has ended, so it only waits for work that makes progress. The zero value, for all other stops, never gives up.
type patience struct {
	offlineSince time.Time // when the last device is disconnected
}

// watch returns a context that also ends when the stop gives some work up. stalled reports whether that work has made no progress for
// maxStopStall. It must say so twice in a row, because work can seem stalled at the moment when it resumes.
func (p patience) watch(ctx context.Context, stalled func() bool) (context.Context, context.CancelFunc) {
	if p.offlineSince.IsZero() {
		return context.WithCancel(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for wasStalled := false; ctx.Err() == nil; wait(ctx, progressInterval) {
			isStalled := stalled()
			if wasStalled && isStalled && time.Since(p.offlineSince) >= maxStopStall {
				cancel(errStalled)
			}
			wasStalled = isStalled
		}
	}()
	return ctx, func() {
		cancel(nil)
		<-ended
	}
}

// watchNotifications is watch for the early-acknowledged notifications of an upstream.
func (p patience) watchNotifications(ctx context.Context, c *calls) (context.Context, context.CancelFunc) {
	return p.watch(ctx, func() bool {
		_, stall := c.carrier.Backlog()
		return stall >= maxStopStall
	})
}

// gaveUp reports whether a context from [patience.watch] has ended for lack of progress.
func gaveUp(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errStalled) }

// allWorkStalled reports whether a quick stop would give up all that this process has left. A replaced process tells the next one, whose
// stop waits for it.
func allWorkStalled(current *inForce) bool {
	for _, up := range current.Load().upstreams {
		if up.calls == nil {
			continue
		}
		if left, stall := up.calls.carrier.Backlog(); left > 0 && stall < maxStopStall {
			return false
		}
	}
	all := current.all()
	return proxy.ClientsStalled(all, maxStopStall) && proxy.Callers(all) == 0
}
