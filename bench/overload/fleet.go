package overload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// A device's backoff doubles after each failure. It waits for between half of that time and all of it.
const (
	firstBackoff = time.Second
	maxBackoff   = 30 * time.Second
)

// fleet has devices that try again until they are accepted.
type fleet struct {
	node    *node
	tally   tally
	running sync.WaitGroup
}

// runFleet returns when 90 % of the devices are back, or after opts.For. The last ones would only show the length of their backoff.
func runFleet(ctx context.Context, n *node, opts Options) Result {
	ctx, cancel := context.WithTimeout(ctx, opts.For)
	defer cancel()
	f, began := &fleet{node: n}, time.Now()
	for a := range opts.arrivals(ctx, 0, opts.For) {
		if a.device == opts.Fleet {
			break
		}
		f.tally.late.Record(a.late)
		f.running.Go(func() {
			f.connect(ctx, a.device, rand.New(rand.NewPCG(opts.Seed, uint64(a.device))))
			if 10*f.tally.accepted() >= 9*opts.Fleet {
				cancel()
			}
		})
	}
	f.running.Wait()
	result := f.tally.result()
	result.FleetTook = min(time.Since(began), opts.For)
	return result
}

// connect returns when the device is accepted, or ctx ends.
func (f *fleet) connect(ctx context.Context, device int, random *rand.Rand) {
	for backoff := firstBackoff; !f.attempt(ctx, device); backoff = min(2*backoff, maxBackoff) {
		if !beat.Sleep(ctx, backoff/2+time.Duration(random.Int64N(int64(backoff/2)))) {
			return
		}
	}
}

// attempt reports whether a login is accepted. Its calls continue if the device gives up.
func (f *fleet) attempt(ctx context.Context, device int) bool {
	outcome := make(chan bool, 1)
	f.running.Go(func() { outcome <- f.tally.login(ctx, f.node, device) })
	select {
	case accepted := <-outcome:
		return accepted
	case <-time.After(connectTimeout):
		return false
	}
}
