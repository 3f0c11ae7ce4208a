package exhook

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// A streaming gRPC call can stay open forever, and would then keep a drain of its provider (gRPC server) from finishing. This file lists
// such calls, so that the drain can close them like connections.

const (
	// longAfter is how long a call must run to count as long. On the wire, a stream looks just like a slow unary call.
	longAfter = time.Second
	// minCloseGrace is the minimum time that a long call gets to finish by itself after Close.
	minCloseGrace = 5 * time.Second
)

// LongCalls returns the calls that have been at their provider for more than a second, such as streams. Closing one ends it with the
// status UNAVAILABLE. EMQX's hook calls are never listed, because EMQX would act on the failure. LongCalls is safe for concurrent use.
func (u *Upstream) LongCalls() iter.Seq[served.Conn] { return slices.Values(u.longCalls.snapshot()) }

// longCalls lists the calls that may be streams. It is shared between the loop and the callers of LongCalls.
type longCalls struct {
	upstream string
	do       func(func()) bool // runs a function in the loop

	mu  sync.Mutex
	all map[served.Conn]struct{}
}

// longCall implements [served.Conn] for a long call at one provider.
type longCall struct {
	served.Immovable
	list     *longCalls
	endpoint string
	since    time.Time
	closing  atomic.Bool

	// These belong to the loop.
	call    *call     // nil once the attempt has ended
	abortAt time.Time // zero before Close
}

func (l *longCall) Info() served.Info {
	info := served.Info{State: served.Open, Since: l.since, Upstream: l.list.upstream, Endpoint: l.endpoint, Calls: true}
	if l.closing.Load() {
		info.State = served.Closing
	}
	return info
}

// Traits returns no attributes. Commands that kick or block a client match its connection instead, and closing that ends the call.
func (l *longCall) Traits() group.Client { return group.Client{} }

func (l *longCall) Destination() (upstream string, matchedPercentRoute bool) {
	return l.list.upstream, false
}

func (l *longCall) Misplaced() bool { return false }

// Revoked is false. A revoked certificate is found on the client's connection instead.
func (l *longCall) Revoked() bool { return false }

func (l *longCall) Close(_ string, within time.Duration) {
	l.closing.Store(true)
	within = max(within, minCloseGrace)
	l.list.do(func() {
		if at := time.Now().Add(within); l.call != nil && (l.abortAt.IsZero() || at.Before(l.abortAt)) {
			l.abortAt = at
			l.call.rpc.SetTimer(within)
		}
	})
}

func (s *longCalls) snapshot() []served.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

// timerExpired handles the timer of a call that is not a hook. The timer first fires after longAfter, and the call is listed. If Close has
// set the timer again, the call is aborted.
func (s *longCalls) timerExpired(c *call) {
	p := c.attempts[0].provider // Only hooks can have two attempts at once.
	switch {
	case c.longEntry != nil:
		c.rpc.Abort(codes.Unavailable, "mqedge: the endpoint is being taken out of service; retry the call")
	case p != nil:
		c.longEntry = &longCall{list: s, endpoint: p.addr, since: time.Now().Add(-c.rpc.Took()), call: c}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all[c.longEntry] = struct{}{}
	}
}

// unlist removes a call from the list, if it is there, when its attempt at a provider has ended.
func (s *longCalls) unlist(c *call) {
	l := c.longEntry
	if l == nil {
		return
	}
	c.longEntry, l.call = nil, nil
	l.closing.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, l)
}
