package balancer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Prober checks an endpoint. It returns nil if the endpoint is healthy, a [Draining] if it wants no new connections, an [Inconclusive] if
// it could not find out, and any other error if the endpoint must not be used. It returns when the context ends.
type Prober interface {
	Probe(ctx context.Context, addr string) error
}

// Draining is the error of a [Prober] whose endpoint wants no new connections, but still serves its connected clients.
type Draining struct {
	Reason string
}

func (d Draining) Error() string {
	return "draining: " + d.Reason
}

// Inconclusive is the error of a [Prober] that failed for a reason on this host. It says nothing about the endpoint, and is ignored.
type Inconclusive struct {
	Err error
}

func (i Inconclusive) Error() string { return i.Err.Error() }
func (i Inconclusive) Unwrap() error { return i.Err }

// IsInconclusive reports whether the result of a probe is an [Inconclusive].
func IsInconclusive(err error) bool {
	_, is := errors.AsType[Inconclusive](err)
	return is
}

// CheckOptions are the settings of [Pool.Check], the active health check. Values of 0 or less mean the default.
type CheckOptions struct {
	Prober   Prober
	Interval time.Duration // between two probes of an endpoint; default 5 s
	Timeout  time.Duration // for one probe; default 2 s
	Rise     int           // successes in a row that restore an endpoint; default 2
	Fall     int           // failures in a row that take it down; default 3

	// OnLate reports that there are too many endpoints to probe each one every Interval. It is called at most once a minute, and must not
	// block. It may be nil.
	OnLate func(actualInterval time.Duration)
}

// maxProbes is how many probes run concurrently. It bounds file descriptors. With an interval of 5 s it is enough for 5,000 endpoints of
// which 1,000 hang.
const maxProbes = 512

func (o CheckOptions) withDefaults() CheckOptions {
	if o.Interval <= 0 {
		o.Interval = 5 * time.Second
	}
	if o.Timeout <= 0 {
		o.Timeout = 2 * time.Second
	}
	if o.Rise <= 0 {
		o.Rise = 2
	}
	if o.Fall <= 0 {
		o.Fall = 3
	}
	return o
}

// Check probes every endpoint each Interval until the context ends, and takes failing endpoints out of use. It also probes the endpoints
// that [Pool.Update] adds later, which are up until a probe says otherwise. When Check returns, all its goroutines have ended, and its
// results are discarded. Only one Check may run at a time.
func (p *Pool) Check(ctx context.Context, o CheckOptions) {
	c := &checker{CheckOptions: o.withDefaults(), slots: make(chan struct{}, maxProbes)}
	p.activeCheckRunning.Store(true)
	defer p.activeCheckRunning.Store(false)
	watched := make(map[*endpointState]context.CancelFunc)
	var watchers sync.WaitGroup
	for ctx.Err() == nil {
		present := make(map[*endpointState]bool)
		for _, m := range p.current.Load().members {
			present[m.state] = true
			if watched[m.state] == nil {
				watching, cancel := context.WithCancel(ctx)
				watched[m.state] = cancel
				watchers.Go(func() { c.watch(watching, m.state) })
			}
		}
		for e, cancel := range watched {
			if !present[e] {
				cancel()
				delete(watched, e)
			}
		}
		select {
		case <-ctx.Done():
		case <-p.updated:
		}
	}
	watchers.Wait()
	for e, cancel := range watched {
		cancel()
		e.endCheck()
	}
}

// checker is a running Check.
type checker struct {
	CheckOptions
	slots          chan struct{} // holds one element for each running probe
	lateReportedAt atomic.Int64  // when OnLate was last called, on the clock of [Pool.now]
}

// noteWait detects that probes are falling behind. waited is how long a probe has waited for a free slot. If that is an Interval or more,
// noteWait records the real interval for the status, and calls OnLate.
func (c *checker) noteWait(e *endpointState, waited time.Duration) {
	if waited < c.Interval {
		e.actualCheckInterval.Store(0)
		return
	}
	realInterval := c.Interval + waited
	e.actualCheckInterval.Store(int64(realInterval))
	now := int64(e.pool.now())
	lastCallAt := c.lateReportedAt.Load()
	calledRecently := lastCallAt != 0 && now-lastCallAt <= int64(time.Minute)
	if c.OnLate == nil || calledRecently {
		return
	}
	if c.lateReportedAt.CompareAndSwap(lastCallAt, now) {
		c.OnLate(realInterval)
	}
}

// watch probes one endpoint until the context ends. The first probe comes at a random time, and the interval has a jitter of 10 %, so that
// neither endpoints nor edges synchronise.
func (c *checker) watch(ctx context.Context, e *endpointState) {
	next := time.NewTimer(rand.N(c.Interval))
	defer next.Stop()
	defer e.actualCheckInterval.Store(0)
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
		}
		next.Reset(c.Interval*9/10 + rand.N(c.Interval/5+1))
		due := time.Now()
		select {
		case <-ctx.Done():
			return
		case c.slots <- struct{}{}:
		}
		c.noteWait(e, time.Since(due))
		began := e.pool.now()
		err := ProbeWithin(ctx, c.Timeout, c.Prober, e.addr)
		<-c.slots
		if ctx.Err() != nil {
			return // the probe was interrupted, which says nothing about the endpoint
		}
		if IsInconclusive(err) {
			continue
		}
		if e.closedBecauseBusy(err) {
			e.noteBusy()
			continue
		}
		e.recordCheck(err, began, c.Rise, c.Fall)
	}
}

// errStarved is the error of a probe whose response may have arrived in time, while this process had no CPU time to read it.
var errStarved = errors.New("mqedge did not get enough CPU time to read the response")

// maxProbeOverrun is how much longer than its timeout a probe may take before the delay is attributed to this process.
const maxProbeOverrun = 250 * time.Millisecond

// ProbeWithin runs one probe with a time limit. A timeout that is noticed much too late is inconclusive, because this process was stalled.
func ProbeWithin(ctx context.Context, limit time.Duration, prober Prober, addr string) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := prober.Probe(ctx, addr)
	if IsInconclusive(err) {
		return err
	}
	timedOut := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	if !timedOut {
		return err
	}
	if time.Since(began) > limit+maxProbeOverrun {
		return Inconclusive{errStarved}
	}
	return fmt.Errorf("no answer within %v", limit)
}

// isAlive reports whether the endpoint answered the probe, even if it wants no new connections.
func isAlive(err error) bool {
	_, drains := errors.AsType[Draining](err)
	return err == nil || drains
}

// recordCheck records the result of a probe of Check. began is when the probe started.
//
// Independently of the check, an endpoint is ejected (taken out of use) when clients' connections fail. The check may use another port than
// clients do, so it cannot end an ejection. [Pool.Verify] has its own probes for that. If the endpoint was ejected as unreachable, rise
// successful checks in a row make Verify probe it early.
func (e *endpointState) recordCheck(err error, began time.Duration, rise, fall int) {
	e.mu.Lock()
	if !e.present.Load() {
		e.mu.Unlock()
		return
	}
	e.recordProbe(err)
	before := e.check.status
	e.check = e.check.After(err, rise, fall)
	e.check.began = began
	recovered := before == failing && e.check.status != failing
	portIsClosed := errors.Is(err, syscall.ECONNREFUSED) // The node may be restarting, too quickly for the check to fail.
	if recovered || portIsClosed {
		e.forgetFailedLogins()
	}
	nextProbeAt := e.nextProbeAt.Load()
	ejectedAsUnreachable := nextProbeAt != notEjected && e.wasUnreachable()
	if ejectedAsUnreachable && e.check.passedInARow == rise {
		e.nextProbeAt.CompareAndSwap(nextProbeAt, min(nextProbeAt, int64(e.pool.now())))
		e.pool.wakeVerify()
	}
	changed := e.publishCheckStatus(before)
	reason := e.check.reason
	e.mu.Unlock()
	if changed {
		e.notifyCheck(reason, "the check succeeded")
	}
}

// endCheck discards the result of the check when the endpoint is not checked any more.
func (e *endpointState) endCheck() {
	e.mu.Lock()
	before := e.check.status
	e.check = CheckState{}
	changed := e.publishCheckStatus(before)
	e.mu.Unlock()
	if changed {
		e.forgetOutages() // The endpoint has not really recovered. If a later Check fails too, that is still the same outage.
		e.notifyCheck("", "the endpoint is no longer checked")
	}
}

// publishCheckStatus makes the status of the check visible to picks and reports whether it changed. e.mu is held.
func (e *endpointState) publishCheckStatus(before checkStatus) bool {
	status := e.check.status
	if status == before {
		return false
	}
	if status == passing {
		e.startSlowly() // before the status changes, so that no pick bypasses the slow start
	}
	e.checkStatus.Store(uint32(status))
	e.noteUpOrDown()
	return true
}

// notifyCheck calls OnChange after the status of the check has changed. If failure is not empty, the endpoint is out of use for that
// reason. Otherwise it is reported as restored, with success as the reason, unless it is still ejected.
func (e *endpointState) notifyCheck(failure, success string) {
	switch {
	case failure != "":
		e.notifyOutOfUse(failure)
	case !e.unhealthy():
		e.pool.notify([]Change{e.restoredChange(success)})
	}
}
