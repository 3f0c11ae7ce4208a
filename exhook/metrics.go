package exhook

import (
	"maps"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// bucketBounds are the upper bounds of the histogram of call durations. They are never written to.
var bucketBounds = [...]time.Duration{
	500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second,
}

// series is a histogram of the calls of one method and code. Only the event loop writes it.
type series struct {
	counts [len(bucketBounds) + 1]atomic.Uint64
	nanos  atomic.Int64
}

const codeSlots = int(codes.Unauthenticated) + 1

// stats has the counters of an upstream, mostly by hook. Any goroutine may read them.
type stats struct {
	calls                [maxHooks][codeSlots]atomic.Pointer[series]
	expiredNonHooks      atomic.Uint64           // Calls other than hooks that timed out after they had been queued.
	fallbacks            [maxHooks]atomic.Uint64 // Calls that got the fallback response.
	notificationsQueued  [maxHooks]atomic.Uint64 // Notifications that mqedge has acknowledged itself, and queued for a provider.
	notificationsDropped [maxHooks]atomic.Uint64 // Notifications that mqedge has acknowledged itself, and dropped.
}

func (s *stats) called(h hook.Hook, e grpcrelay.End) {
	code := int(e.Code)
	if code >= codeSlots {
		code = int(codes.Unknown)
	}
	entry := &s.calls[h][code]
	histogram := entry.Load()
	if histogram == nil {
		histogram = &series{}
		entry.Store(histogram)
	}
	i := 0
	for i < len(bucketBounds) && e.Took > bucketBounds[i] {
		i++
	}
	histogram.counts[i].Add(1)
	histogram.nanos.Add(int64(e.Took))
}

// CallStats has the durations of the calls of one method that ended with one code.
type CallStats struct {
	Method  string // the RPC's name in the newest version of ExHook; "other" for calls that are not hooks
	Code    codes.Code
	Count   uint64
	Seconds float64 // total
	Buckets map[float64]uint64
}

// Stats are counted since the upstream was made. [Status] has the counts of each hook.
type Stats struct {
	Calls []CallStats
	Nodes map[string]uint64 // Hook calls by EMQX node. Nodes beyond maxNodeLabels count as "other".
}

// Stats returns the current counts. It is cheap enough for every Prometheus scrape.
func (u *Upstream) Stats() Stats {
	s := Stats{Nodes: maps.Clone(u.status.Load().callsByNodeLabel)}
	for h := range hook.Hook(maxHooks) {
		method := "other"
		if h != hook.None {
			method = hook.Method{Version: hook.V3, Hook: h}.RPC()
		}
		for code := range codeSlots {
			if histogram := u.stats.calls[h][code].Load(); histogram != nil {
				s.Calls = append(s.Calls, histogram.read(method, codes.Code(code)))
			}
		}
	}
	return s
}

// read makes the counts cumulative, as Prometheus expects.
func (s *series) read(method string, code codes.Code) CallStats {
	c := CallStats{Method: method, Code: code, Seconds: time.Duration(s.nanos.Load()).Seconds(), Buckets: make(map[float64]uint64, len(bucketBounds))}
	for i := range s.counts {
		c.Count += s.counts[i].Load()
		if i < len(bucketBounds) {
			c.Buckets[bucketBounds[i].Seconds()] = c.Count
		}
	}
	return c
}
