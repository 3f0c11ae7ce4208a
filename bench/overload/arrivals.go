package overload

import (
	"context"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// arrival is a login or a message.
type arrival struct {
	device  int
	isLogin bool
	late    time.Duration
}

// arrivals yields logins and messages at their times, for d or until ctx ends. Phases of one run have different numbers, so that they
// have different times and devices.
func (opts Options) arrivals(ctx context.Context, phase int, d time.Duration) iter.Seq[arrival] {
	const devicesPerPhase = 1_000_000
	return func(yield func(arrival) bool) {
		random := rand.New(rand.NewPCG(opts.Seed, uint64(phase)))
		rate := opts.Logins + opts.Messages
		began := time.Now()
		var due time.Duration
		for device := phase * devicesPerPhase; ; device++ {
			due += time.Duration(random.ExpFloat64() / rate * float64(time.Second))
			if !beat.Sleep(ctx, min(due, d)-time.Since(began)) {
				return
			}
			if due >= d {
				return
			}
			if !yield(arrival{device: device, isLogin: random.Float64()*rate < opts.Logins, late: time.Since(began) - due}) {
				return
			}
		}
	}
}
