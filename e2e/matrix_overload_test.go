package e2e

import (
	"context"
	"crypto/tls"
	"sync"
	"sync/atomic"
	"time"
)

// load is more clients than mqedge has room for. It may refuse them or let them wait.
type load struct {
	*rig
	ctx     context.Context // ends when the clients leave
	working sync.WaitGroup
}

// overload connects as many of the clients as mqedge takes. Then they all ask for an action, on as many streams as given. It returns
// when mqedge takes no more, with a function that disconnects all clients.
func (r *rig) overload(clients, streams int, a action) (leave func()) {
	r.tls.MaxVersion, r.tls.ClientSessionCache = tls.VersionTLS12, tls.NewLRUClientSessionCache(1) // the cheapest handshakes
	r.mustServe(alice, reply).Close()
	ctx, cancel := context.WithCancel(r.t.Context())
	l := &load{rig: r, ctx: ctx}
	leave = func() {
		cancel()
		finishes(r.t, "the clients", l.working.Wait)
	}
	r.t.Cleanup(leave)

	connected := make(chan *peer, clients)
	l.attempt(clients, 16, func(int) bool {
		c, err := r.dialAs(alice)
		if err != nil {
			return false
		}
		context.AfterFunc(ctx, func() { c.Close() })
		p, err := r.talkOver(c, r.headerFor(alice))
		if err != nil || p.ask(reply) != nil {
			return false
		}
		connected <- p
		return true
	})
	peers := make([]*peer, len(connected))
	for i := range peers {
		peers[i] = <-connected
	}
	requests := len(peers) * streams
	begun := l.attempt(requests, requests, func(i int) bool { return peers[i/streams].ask(a) == nil })
	r.t.Logf("%d clients were connected, and %d responses began", len(peers), begun)
	return leave
}

// attempt calls f with 0 to n-1, on as many goroutines as given. It returns the number of successes once all calls have ended or wait
// for mqedge, and the application has stopped writing. On a busy host it may return early, which makes the load smaller but fails no test.
func (l *load) attempt(n, goroutines int, f func(i int) bool) int64 {
	var next, ended, succeeded atomic.Int64
	for range goroutines {
		l.working.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && l.ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				if f(i) {
					succeeded.Add(1)
				}
				ended.Add(1)
			}
		})
	}
	last, since := int64(-1), time.Now()
	within(l.t, 2*patience(), func() string {
		if now := ended.Load() + l.app.written.Load(); now != last {
			last, since = now, time.Now()
		}
		quiet := 600 * time.Millisecond
		if ended.Load() == int64(n) {
			quiet = 100 * time.Millisecond
		}
		if time.Since(since) < quiet {
			return "the load still grows"
		}
		return ""
	})
	return succeeded.Load()
}
