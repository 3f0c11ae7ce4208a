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

const (
	// longAfter is how long a call that is not a hook runs at a provider (gRPC server) before it counts as a stream that may never end. On
	// the wire, a stream does not differ from a slow unary call.
	longAfter = time.Second
	// minCloseGrace is the minimum time that such a call gets to finish by itself after Close.
	minCloseGrace = 5 * time.Second
)

// LongCalls returns the calls that have been at their provider for more than a second, such as streams. Closing one ends it with the
// status UNAVAILABLE. Hooks are never among them, because EMQX would act on the failure. It may be called from any goroutine.
func (u *Upstream) LongCalls() iter.Seq[served.Conn] { return slices.Values(u.long.snapshot()) }

// longCalls lists the calls that may be streams. It is shared between the loop and the callers of LongCalls.
type longCalls struct {
	upstream string
	do       func(func()) bool // runs a function in the loop

	mu  sync.Mutex
	all map[served.Conn]struct{}
}

// longCall presents a long call at one provider as a [served.Conn], so that a drain of the provider can close it like a connection.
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

// Traits is zero. Kicks and blocks match the client's connection instead, and closing that ends the call.
func (l *longCall) Traits() group.Client { return group.Client{} }

func (l *longCall) Destination() (upstream string, routedByShare bool) { return l.list.upstream, false }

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

// timerExpired handles both timers of a call that is not a hook. After longAfter it lists the call, and after Close it aborts the call.
func (s *longCalls) timerExpired(c *call) {
	switch p := c.attempts[0].provider; {
	case c.long != nil:
		c.rpc.Abort(codes.Unavailable, "mqedge: the endpoint is being taken out of service; retry the call")
	case p != nil:
		c.long = &longCall{list: s, endpoint: p.addr, since: time.Now().Add(-c.rpc.Took()), call: c}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all[c.long] = struct{}{}
	}
}

// unlist removes a call from the list, if it is there, when its attempt at a provider has ended.
func (s *longCalls) unlist(c *call) {
	l := c.long
	if l == nil {
		return
	}
	c.long, l.call = nil, nil
	l.closing.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, l)
}
