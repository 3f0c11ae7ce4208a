package challenge

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// stepEvery is how soon a new endpoint or a device's login is noticed.
	stepEvery = 500 * time.Millisecond
	// timeout limits one challenge. It is longer than the 5 s for which EMQX waits for a hook server by default.
	timeout = 8 * time.Second
	// maxInFlight limits the challenges that the challenger sends by itself at one time.
	maxInFlight = 64
)

// Upstream is an upstream whose endpoints can be challenged.
type Upstream struct {
	Pool *balancer.Pool
	// Send sends one challenge; see [probe.Challenge].
	Send func(ctx context.Context, addr string) probe.ChallengeResult
	// Holds says whether a withheld endpoint is used as a last resort.
	Holds balancer.Firmness
	// OnlyOnDemand is for an upstream whose logins the edge does not see, as with protocol tcp. None of its endpoints can become a witness,
	// so only [Challenger.Send] challenges them.
	OnlyOnDemand bool
}

// upstream is an [Upstream] with its state.
type upstream struct {
	Upstream
	inquiry
	withheld map[string]string // The reason for each address that the pool excludes. The pool reads it, so it is replaced, never changed.
}

// Challenger challenges the endpoints of all upstreams, and excludes those that accept every password. It is safe for concurrent use.
type Challenger struct {
	log   *slog.Logger
	wake  chan struct{}
	slots chan struct{} // It has an item for each challenge in flight.

	mu        sync.Mutex
	upstreams map[string]*upstream
	hooks     Hooks
	restored  State // From the previous process, until the first configuration uses it.
}

// New returns a challenger without upstreams.
func New(log *slog.Logger) *Challenger {
	return &Challenger{
		log: log, wake: make(chan struct{}, 1), slots: make(chan struct{}, maxInFlight), upstreams: make(map[string]*upstream),
	}
}

// Configure replaces the upstreams, and returns when the pools have their exclusions. An upstream keeps its findings, even under
// a new name.
func (c *Challenger) Configure(upstreams map[string]Upstream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	earlier := make(State) // The findings of the previous process, or of the upstreams that are now removed.
	maps.Copy(earlier, c.restored)
	for name, u := range c.upstreams {
		if upstreams[name].Pool != u.Pool {
			earlier[name] = u.findings()
			u.inquiry = inquiry{}
			c.apply(name, u)
			delete(c.upstreams, name)
		}
	}
	for name, config := range upstreams {
		u, kept := c.upstreams[name]
		if !kept {
			u = &upstream{inquiry: resume(earlier.findingsFor(name))}
		}
		u.Upstream = config
		c.upstreams[name] = u
		c.refresh(name, u)
	}
	c.restored = nil
	beat.Wake(c.wake)
}

// Run sends the challenges that are due, until ctx ends.
func (c *Challenger) Run(ctx context.Context) {
	var inFlight sync.WaitGroup
	defer inFlight.Wait()
	for {
		var tick <-chan time.Time
		if isActive := c.step(ctx, &inFlight); isActive {
			tick = beat.After(stepEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		case <-c.wake:
		}
	}
}

// step starts the challenges that are due. It returns false if none can become due before the challenger is woken.
func (c *Challenger) step(ctx context.Context, inFlight *sync.WaitGroup) (isActive bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, u := range c.upstreams {
		c.refresh(name, u)
		for _, e := range u.start(time.Now()) {
			send, addr := u.Send, e.status.Address
			inFlight.Go(func() {
				c.slots <- struct{}{}
				result := sendInTime(ctx, send, addr)
				<-c.slots
				c.record(u, e, result)
			})
		}
	}
	return c.hooks.Authenticate && len(c.upstreams) > 0
}

// refresh gives an inquiry the current endpoints of its pool, and applies the inquiry's state to the pool. c.mu is held.
func (c *Challenger) refresh(name string, u *upstream) {
	if c.hooks.Authenticate && !u.OnlyOnDemand {
		u.update(u.Pool.Status().Endpoints)
	} else {
		u.inquiry = inquiry{}
	}
	c.apply(name, u)
}

// apply tells the pool of an upstream which endpoints to withhold, and which ones need a device's login. c.mu is held.
func (c *Challenger) apply(name string, u *upstream) {
	c.exclude(name, u)
	u.Pool.WantLogin(u.awaitingLogin())
}

// record passes a result to the inquiry, and wakes the next step, which applies it. Only the endpoints that an inquiry still has count.
func (c *Challenger) record(u *upstream, e *endpoint, result probe.ChallengeResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.endpoints[e.status.Address] == e {
		u.record(e, result, time.Now())
		beat.Wake(c.wake)
	}
}

// Send challenges an endpoint for a command. The result does not affect which endpoints are withheld. It is "" if the upstream is not to be
// challenged.
func (c *Challenger) Send(ctx context.Context, upstream, addr string) probe.ChallengeResult {
	c.mu.Lock()
	u, found := c.upstreams[upstream]
	if !found {
		c.mu.Unlock()
		return ""
	}
	send := u.Send
	c.mu.Unlock()
	return sendInTime(ctx, send, addr)
}

func sendInTime(ctx context.Context, send func(context.Context, string) probe.ChallengeResult, addr string) probe.ChallengeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return send(ctx, addr)
}
