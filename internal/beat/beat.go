// Package beat aligns periodic work with the clock, so that an idle process wakes up less often. For example, two loops with intervals of
// one and five seconds both wake up on full seconds, instead of at unrelated moments. Waking up costs more than most periodic work does, so
// the number of wake-ups determines the CPU time of an idle edge.
//
// The package also has helpers for background loops, such as [Sleep] and [Wake].
package beat

import (
	"context"
	"sync/atomic"
	"time"
)

// Until returns the time until the clock shows a multiple of the interval. It skips one that is very near, so that a caller who was woken a
// little early does not run twice.
func Until(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Add(interval + interval/8).Truncate(interval).Sub(now)
}

// Last returns when the clock last showed a multiple of the interval. Unlike the result of Truncate, it has a monotonic reading.
func Last(interval time.Duration) time.Time {
	now := time.Now()
	return now.Add(-now.Sub(now.Truncate(interval)))
}

// After is time.After for [Until].
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }

// IdleInterval is the interval of work that can wait while nothing happens.
const IdleInterval = 2 * time.Second

// Pacer ticks quickly while something happens, and otherwise at the [IdleInterval].
type Pacer struct {
	quick         time.Duration
	tickRequested atomic.Bool
	woken         chan struct{}
}

// NewPacer returns an idle pacer with its quick interval.
func NewPacer(quick time.Duration) *Pacer { return &Pacer{quick: quick, woken: make(chan struct{}, 1)} }

// RequestTick makes a tick follow within the quick interval. It may be called from anywhere, and costs almost nothing if it is repeated.
func (p *Pacer) RequestTick() {
	if p.tickRequested.Load() || p.tickRequested.Swap(true) {
		return
	}
	Wake(p.woken)
}

// Run calls tick until ctx ends.
func (p *Pacer) Run(ctx context.Context, tick func()) {
	for {
		wait, woken := Until(IdleInterval), p.woken
		if p.tickRequested.Swap(false) {
			wait, woken = p.quick, nil
		}
		select {
		case <-ctx.Done():
			return
		case <-woken:
		case <-time.After(wait):
			tick()
		}
	}
}
