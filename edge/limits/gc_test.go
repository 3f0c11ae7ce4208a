package limits

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAllowedGarbageFollowsTheLoad(t *testing.T) {
	const mib, unlimited = 1 << 20, math.MaxUint64
	for name, c := range map[string]struct {
		load heapLoad
		want int
	}{
		"new process":            {heapLoad{free: unlimited}, 50},
		"little churn":           {heapLoad{inUse: 8 * mib, perSecond: mib, inSetup: 2, free: unlimited}, 50},
		"much churn":             {heapLoad{inUse: 8 * mib, perSecond: 6 * mib, inSetup: 2, free: unlimited}, 75},
		"requests at full speed": {heapLoad{inUse: 8 * mib, perSecond: 500 * mib, free: unlimited}, 150},
		"small storm":            {heapLoad{inUse: 8 * mib, inSetup: 1024, free: unlimited}, 600},
		"large storm":            {heapLoad{inUse: 8 * mib, inSetup: 100_000, free: unlimited}, 800},
		"storm in little memory": {heapLoad{inUse: 8 * mib, inSetup: 100_000, free: 64 * mib}, 200},
		"storm in a shortage":    {heapLoad{inUse: 8 * mib, perSecond: 100 * mib, inSetup: 100_000}, 150},
		"storm in a large fleet": {heapLoad{inUse: 1500 * mib, perSecond: 100 * mib, inSetup: 100_000, free: unlimited}, 50},
	} {
		if got := c.load.gcPercent(); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", name, got, c.want)
		}
	}
}

func TestGOGCRisesInAStormAndIsRestoredAtTheEnd(t *testing.T) {
	gogc := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	const maxWithoutStorm = 300
	before := gogc()
	var starting atomic.Int64
	starting.Store(10_000)
	p := &pacer{countSetups: func() int { return int(starting.Load()) }, free: func() uint64 { return math.MaxUint64 }}
	runtime.GC() // Earlier tests may have had much memory in use.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.run(ctx)
	}()
	testwait.Until(t, "GOGC rises", func() bool { return gogc() > maxWithoutStorm })
	starting.Store(0)
	testwait.Until(t, "GOGC falls without a collection", func() bool { return gogc() <= maxWithoutStorm })
	cancel()
	<-ended
	if after := gogc(); after != before {
		t.Errorf("GOGC is %d, and was %d", after, before)
	}
}
