package exhook

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/dial"
)

// maintain reconnects, repeats failed OnProviderLoaded, and begins the trial of an ejected provider.
func (u *Upstream) maintain(p *provider, now time.Time) {
	u.shortenPauses(p, now)
	switch {
	case p.conn == nil && !now.Before(p.dialAt):
		u.connect(p)
	case !p.ready:
	case p.rules != u.rules && p.rules.Authority(p.addr) != u.rules.Authority(p.addr):
		p.conn.Drain() // another server may answer now, which needs OnProviderLoaded first
	default:
		p.rules = u.rules
		u.loadAll(p, now)
		u.beginTrial(p)
	}
}

// connect asks Run for a connection. If too many are requested at once, the next tick asks again.
func (u *Upstream) connect(p *provider) {
	if p.dialling || u.stopping {
		return
	}
	lease, _ := u.pool.Take(p.id) // fails for an endpoint that is drained manually, which is connected all the same
	select {
	case u.dials <- dialRequest{p, lease, u.rules}:
		p.dialling = true
	default:
		lease.Done(balancer.Broken)
	}
}

// maxUrgentPause is the longest pause between attempts to reach a provider that no other can replace. With a tick before and after
// it, a provider that is back gets calls within a second.
const maxUrgentPause = 400 * time.Millisecond

// shortenPauses brings the next attempt to connect, or to send OnProviderLoaded, forward if calls depend on this provider.
func (u *Upstream) shortenPauses(p *provider, now time.Time) {
	latest := now.Add(maxUrgentPause)
	if p.conn == nil && p.dialAt.After(latest) && !u.replaceable(p) {
		p.dialAt = latest
	}
	for i := range p.loads {
		if l := &p.loads[i]; l.state == failed && l.retryAt.After(latest) && !u.replaceable(p) {
			l.retryAt = latest
		}
	}
}

// replaceable reports whether another provider works and takes all the calls that p is known to take.
func (u *Upstream) replaceable(p *provider) bool {
	return slices.ContainsFunc(u.providers, func(other *provider) bool {
		if other == p || !other.ready || len(other.unimplemented) > 0 || slices.ContainsFunc(other.loads, func(l load) bool { return l.problem != "" }) {
			return false
		}
		for v := hook.V1; v <= hook.V3; v++ {
			if p.serves[v] && !slices.EqualFunc(p.specs[v], other.specs[v], sameSpec) {
				return false
			}
		}
		return u.pool.InUse(other.id)
	})
}

// connectionOpened takes a dialled connection.
func (u *Upstream) connectionOpened(d dialRequest, conn *grpcrelay.Provider, took time.Duration) {
	p := d.provider
	p.dialling = false
	u.connections[conn] = struct{}{}
	if p.removed || u.stopping {
		d.lease.Done(balancer.Broken)
		conn.Close()
		return
	}
	p.conn, p.ready, p.nodesLoaded, p.lease, p.dialTime = conn, false, false, d.lease, took
	p.rules, p.used = d.rules, false
}

// dialFailed records that an endpoint could not be connected to.
func (u *Upstream) dialFailed(d dialRequest, err error) {
	d.lease.DoneError(dial.Outcome(err), err)
	d.provider.dialling = false
	u.backOff(d.provider, err)
}

// connectionChanged is called when a connection becomes ready, stops taking calls or is closed.
func (u *Upstream) connectionChanged(p *provider, conn *grpcrelay.Provider) {
	u.tryWaiting = true
	if conn.Closed() {
		delete(u.connections, conn)
	}
	switch {
	case p.conn != conn:
	case conn.Ready():
		if !p.ready {
			u.connected(p)
		}
	case p.ready || conn.Closed():
		u.disconnected(p, conn)
	}
}

func (u *Upstream) connected(p *provider) {
	p.ready, p.since, p.err = true, time.Now(), nil
	p.lease.Established(p.dialTime)
	p.lease.Done(balancer.Broken) // ends the lease; Established has reported the success
	if !p.renewing {              // nginx ends a connection every 1,000 calls, which is not worth a log line
		u.logEvent(slog.LevelInfo, "connected to a hook server", "endpoint", p.addr)
	}
	p.renewing = false
	u.loadAll(p, p.since)
}

func (u *Upstream) disconnected(p *provider, conn *grpcrelay.Provider) {
	lasted, wasReady := time.Since(p.since), p.ready
	p.conn, p.ready, p.nodesLoaded = nil, false, false
	clear(p.loads)
	clear(p.unimplemented)
	err := conn.Err()
	graceful := !conn.Closed() || errors.Is(err, grpcrelay.ErrGoAway)
	switch {
	case u.stopping:
		p.lease.Done(balancer.Broken)
		return
	case !wasReady:
		p.lease.DoneError(balancer.ConnectFailed, err)
	case !graceful:
		if lease, ok := u.pool.Take(p.id); ok == nil {
			lease.DoneError(balancer.ConnectFailed, err)
		}
	}
	if graceful {
		err = errGoAway
	}
	if !wasReady {
		u.backOff(p, err)
		return
	}
	p.since = time.Now()
	if graceful && (p.used || lasted > renewAfter) {
		p.renewing, p.attempts, p.dialAt = true, 0, p.since
		u.connect(p)
		return
	}
	if lasted > stableAfter {
		p.attempts = 0
	}
	u.logLost(p, err)
	u.backOff(p, err)
}

func (u *Upstream) logLost(p *provider, err error) {
	u.logEvent(slog.LevelInfo, "lost the connection to a provider", "endpoint", p.addr, "reason", err.Error())
}

var errGoAway = errors.New("the hook server closed the connection gracefully (GOAWAY)")

const (
	// stableAfter is how long a connection must have lasted for the pauses between attempts to start again from the shortest.
	stableAfter = 10 * time.Second
	// renewAfter is how long a connection without calls must have lasted to be replaced at once after GOAWAY. Without this limit, a
	// provider that sends GOAWAY on every new connection would be dialled in a tight loop.
	renewAfter = 500 * time.Millisecond
)

// backOff sets the time of the next attempt to connect.
func (u *Upstream) backOff(p *provider, err error) {
	if p.renewing {
		p.renewing = false
		u.logLost(p, errGoAway)
	}
	p.err = err
	const first, longest = 100 * time.Millisecond, 5 * time.Second
	pause := min(first<<min(p.attempts, 10), longest)
	if p.attempts == 0 {
		pause /= 2
	}
	p.attempts++
	p.dialAt = time.Now().Add(pause/2 + rand.N(pause/2))
	if p.attempts == 4 {
		u.logEvent(slog.LevelWarn, "cannot connect to a hook server", "endpoint", p.addr, "reason", fmt.Sprint(err))
	}
}
