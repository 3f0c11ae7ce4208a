package exhook

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// longAfter is how long a call that is not a hook runs at a provider before it is taken for a stream that may never end. On the wire,
	// a stream does not differ from a slow unary call.
	longAfter = time.Second
	// minFinish is the minimum time that such a call gets to finish by itself after Close.
	minFinish = 5 * time.Second
)

// LongCalls returns the calls that have been at their provider for more than a second, such as streams. Closing one ends it with the
// status UNAVAILABLE. Hooks are never among them, because EMQX would act on the failure. It may be called from any goroutine.
func (u *Upstream) LongCalls() iter.Seq[served.Conn] {
	u.long.mu.Lock()
	defer u.long.mu.Unlock()
	return slices.Values(slices.Collect(maps.Keys(u.long.all)))
}

// longCalls are shared between the loop and the callers of LongCalls.
type longCalls struct {
	mu  sync.Mutex
	all map[served.Conn]struct{}
}

// longCall implements [served.Conn] for the attempt of a call at one provider.
type longCall struct {
	served.Immovable
	upstream *Upstream
	endpoint string
	since    time.Time
	closing  atomic.Bool

	// These belong to the loop.
	call  *call     // nil once the attempt has ended
	cutAt time.Time // zero before Close
}

func (l *longCall) Info() served.Info {
	info := served.Info{State: served.Open, Since: l.since, Upstream: l.upstream.name, Endpoint: l.endpoint, Calls: true}
	if l.closing.Load() {
		info.State = served.Closing
	}
	return info
}

func (l *longCall) Destination() (upstream string, byShare bool) { return l.upstream.name, false }

func (l *longCall) Misplaced() bool { return false }

// Revoked is false, because the call ends with its connection.
func (l *longCall) Revoked() bool { return false }

func (l *longCall) Close(_ string, within time.Duration) {
	l.closing.Store(true)
	within = max(within, minFinish)
	l.upstream.do(func() {
		if at := time.Now().Add(within); l.call != nil && (l.cutAt.IsZero() || at.Before(l.cutAt)) {
			l.cutAt = at
			l.call.rpc.SetTimer(within)
		}
	})
}

// longTimerExpired lists a call that is not a hook when it has run for longAfter, and ends it when the time of its Close is over.
func (u *Upstream) longTimerExpired(c *call) {
	switch p := c.attempts[0].provider; {
	case c.long != nil:
		c.rpc.Abort(codes.Unavailable, "mqedge: the endpoint is being taken out of service; retry the call")
	case p != nil:
		c.long = &longCall{upstream: u, endpoint: p.addr, since: time.Now().Add(-c.rpc.Took()), call: c}
		u.long.mu.Lock()
		defer u.long.mu.Unlock()
		if u.long.all == nil {
			u.long.all = make(map[served.Conn]struct{})
		}
		u.long.all[c.long] = struct{}{}
	}
}

// unlistLong is called at the end of each attempt.
func (u *Upstream) unlistLong(c *call) {
	l := c.long
	if l == nil {
		return
	}
	c.long, l.call = nil, nil
	l.closing.Store(true)
	u.long.mu.Lock()
	defer u.long.mu.Unlock()
	delete(u.long.all, l)
}
