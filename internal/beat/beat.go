// Package beat makes periodic work happen at the same moments. Waking an idle process costs more than most of that work does, so the CPU
// time of an idle edge depends on how often it wakes.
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

// After is time.After for [Until].
func After(interval time.Duration) <-chan time.Time { return time.After(Until(interval)) }

// Calm is the interval of work that can wait while nothing happens.
const Calm = 2 * time.Second

// Pacer ticks quickly while something happens, and otherwise at the interval [Calm].
type Pacer struct {
	quick   time.Duration
	stirred atomic.Bool
	woken   chan struct{}
}

// NewPacer returns a calm pacer with its quick interval.
func NewPacer(quick time.Duration) *Pacer { return &Pacer{quick: quick, woken: make(chan struct{}, 1)} }

// Stir makes a tick follow within the quick interval. It may be called from anywhere, and costs almost nothing if it is repeated.
func (p *Pacer) Stir() {
	if p.stirred.Load() || p.stirred.Swap(true) {
		return
	}
	select {
	case p.woken <- struct{}{}:
	default:
	}
}

// Run calls tick until ctx ends.
func (p *Pacer) Run(ctx context.Context, tick func()) {
	for {
		wait, woken := Until(Calm), p.woken
		if p.stirred.Swap(false) {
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
