package exhook

import (
	"maps"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// bounds are the buckets of the histogram. They are never written to.
var bounds = [...]time.Duration{
	500 * time.Microsecond, time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second,
}

// series is a histogram of the calls of one method and code. Only the group's loop writes it.
type series struct {
	counts [len(bounds) + 1]atomic.Uint64
	nanos  atomic.Int64
}

const codeSlots = int(codes.Unauthenticated) + 1

// stats may be read from any goroutine.
type stats struct {
	calls         [hookSlots][codeSlots]atomic.Pointer[series]
	expiredOthers atomic.Uint64 // See OtherCalls.
	fallbacks     [hookSlots]atomic.Uint64
	earlyQueued   [hookSlots]atomic.Uint64
	earlyDropped  [hookSlots]atomic.Uint64
}

func (s *stats) called(h hook.Hook, e grpcrelay.End) {
	code := int(e.Code)
	if code >= codeSlots {
		code = int(codes.Unknown)
	}
	at := &s.calls[h][code]
	one := at.Load()
	if one == nil {
		one = &series{}
		at.Store(one)
	}
	i := 0
	for i < len(bounds) && e.Took > bounds[i] {
		i++
	}
	one.counts[i].Add(1)
	one.nanos.Add(int64(e.Took))
}

// CallStats has the durations of the calls of one method that ended with one code.
type CallStats struct {
	Method  string // in the newest version of ExHook; "other" for calls that are not hooks
	Code    codes.Code
	Count   uint64
	Seconds float64 // total
	Buckets map[float64]uint64
}

// Stats are counted since the upstream was made. [Status] has the counts of each hook.
type Stats struct {
	Calls []CallStats
	Nodes map[string]uint64 // calls of hooks by EMQX node; "other" for those without one of the 64 labels
}

// Stats is cheap enough for every scrape.
func (u *Upstream) Stats() Stats {
	s := Stats{Nodes: maps.Clone(u.status.Load().callsByLabel)}
	for h := range hook.Hook(hookSlots) {
		method := "other"
		if h != hook.None {
			method = hook.Method{Version: hook.V3, Hook: h}.RPC()
		}
		for code := range codeSlots {
			if one := u.stats.calls[h][code].Load(); one != nil {
				s.Calls = append(s.Calls, one.read(method, codes.Code(code)))
			}
		}
	}
	return s
}

// read makes the counts cumulative, as Prometheus expects.
func (s *series) read(method string, code codes.Code) CallStats {
	c := CallStats{Method: method, Code: code, Seconds: time.Duration(s.nanos.Load()).Seconds(), Buckets: make(map[float64]uint64, len(bounds))}
	for i := range s.counts {
		c.Count += s.counts[i].Load()
		if i < len(bounds) {
			c.Buckets[bounds[i].Seconds()] = c.Count
		}
	}
	return c
}
