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

// Until returns the time until the clock shows a multiple of the interval. It skips a multiple that is less than interval/8 away, so that a
// caller that was woken a little early does not run twice.
func Until(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Add(interval + interval/8).Truncate(interval).Sub(now)
}

// Last returns when the clock last showed a multiple of the interval. Unlike the result of Truncate, it has a monotonic reading.
func Last(interval time.Duration) time.Time {
	now := time.Now()
	return now.Add(-now.Sub(now.Truncate(interval)))
}

// After is like [time.After], but fires when the clock next shows a multiple of the interval; see [Until].
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }

// IdleInterval is the interval of work that can wait while nothing happens.
const IdleInterval = 2 * time.Second

// Pacer is a ticker with two speeds. It ticks at its quick interval as long as ticks are requested, and otherwise at [IdleInterval].
type Pacer struct {
	quick         time.Duration
	tickRequested atomic.Bool
	woken         chan struct{}
}

// NewPacer returns an idle pacer.
func NewPacer(quick time.Duration) *Pacer { return &Pacer{quick: quick, woken: make(chan struct{}, 1)} }

// RequestTick makes a tick follow within the quick interval. Any goroutine may call it, and repeated calls cost almost nothing.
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
		case <-woken: // A tick was requested, so start over with the quick interval.
		case <-time.After(wait):
			tick()
		}
	}
}
