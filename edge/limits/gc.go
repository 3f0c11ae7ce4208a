package limits

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// How much garbage the heap may hold before it is collected. The largest of three amounts applies.
const (
	// A share of the memory in use. Relaying allocates almost nothing, so half is enough.
	garbageShare = 50 // percent

	// What the process allocates in a second, up to maxBusyGarbage. A small heap would otherwise be collected all the time,
	// and on a single core each collection delays messages by 5 to 18 ms.
	maxBusyGarbage = 12 << 20

	// The garbage that the connections in setup will leave, up to maxStormGarbage and a share of the free memory. Each collection delays the
	// messages of connected clients by milliseconds, and a reconnect storm would otherwise cause ten a second. But new memory costs page
	// faults, which prolong the storm. When 6,000 TLS devices joined 24,000, limits of 32, 64 and 128 MiB gave the connected ones a p99 of
	// 140, 32 and 29 ms, at a peak of 71, 103 and 165 MiB (one run each, on the emulated host of docs/internals/measurements.md).
	garbagePerSetup = 48 << 10
	maxStormGarbage = 64 << 20
	stormShare      = 25 // percent
)

// heapLoad is what decides how much garbage is allowed.
type heapLoad struct {
	inUse     uint64 // Bytes, at the last collection.
	perSecond uint64 // Bytes allocated, since the previous reading.
	inSetup   uint64 // Connections.
	free      uint64 // Bytes, according to the budget.
}

// gcPercent returns the value for GOGC.
func (h heapLoad) gcPercent() int {
	whileBusy := min(h.perSecond, maxBusyGarbage)
	inStorm := min(h.inSetup*garbagePerSetup, maxStormGarbage, percentOf(h.free, stormShare))

	const minHeap = 4 << 20 // The runtime computes its goal for a smaller heap from this size.
	percent := max(whileBusy, inStorm) * 100 / max(h.inUse, minHeap)
	return int(max(percent, garbageShare))
}

// pacer sets GOGC by the load of the heap.
type pacer struct {
	countSetups func() int
	free        func() uint64

	readAt    time.Time
	allocated uint64 // since the start of the process, at readAt
}

// run sets GOGC after each collection, and regularly in between, because a high value puts off the next collection. It restores GOGC when
// ctx ends.
func (p *pacer) run(ctx context.Context) {
	percent := garbageShare
	defer debug.SetGCPercent(debug.SetGCPercent(percent))
	collected := nextCollection()
	for {
		if wanted := p.read().gcPercent(); wanted != percent {
			percent = wanted
			debug.SetGCPercent(percent)
		}
		select {
		case <-ctx.Done():
			return
		case <-collected:
			collected = nextCollection()
		case <-beat.After(beat.IdleInterval):
		}
	}
}

func (p *pacer) read() heapLoad {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	inUse := sample[0].Value.Uint64()
	allocated := sample[1].Value.Uint64()

	elapsed := max(time.Since(p.readAt), time.Millisecond)
	perSecond := float64(allocated-p.allocated) / elapsed.Seconds()
	p.readAt = time.Now()
	p.allocated = allocated
	return heapLoad{inUse: inUse, perSecond: uint64(perSecond), inSetup: uint64(p.countSetups()), free: p.free()}
}

// nextCollection returns a channel that is closed after the next collection.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	unreachable := new([2]*int)
	runtime.AddCleanup(unreachable, func(c chan struct{}) { close(c) }, done)
	return done
}
