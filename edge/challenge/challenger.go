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
	// Holds is the last-resort policy: whether a withheld endpoint gets clients when all other endpoints are down or drained.
	Holds balancer.Firmness
	// OnlyOnDemand means that only [Challenger.Send] challenges the endpoints. It is for an upstream whose logins the edge does not see, as
	// with protocol tcp, because no endpoint can then prove that it admits devices.
	OnlyOnDemand bool
}

// upstream is an [Upstream] with its state.
type upstream struct {
	Upstream
	passwordCheck
	lastReasons map[string]string // The reason for each address that the pool excludes. The pool reads it, so it is replaced, never changed.
}

// Challenger finds the endpoints that accept every password, and withholds them: their pools send them no new clients. To challenge an
// endpoint is to log in there with a wrong password. A Challenger is safe for concurrent use.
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
			u.passwordCheck = passwordCheck{}
			c.applyToPool(name, u)
			delete(c.upstreams, name)
		}
	}
	for name, config := range upstreams {
		u, kept := c.upstreams[name]
		if !kept {
			u = &upstream{passwordCheck: resumeCheck(earlier.findingsFor(name))}
		}
		u.Upstream = config
		c.upstreams[name] = u
		c.syncWithPool(name, u)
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
		if isActive := c.startChallenges(ctx, &inFlight); isActive {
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

// startChallenges starts the challenges that are due. It returns false if none can become due before the challenger is woken.
func (c *Challenger) startChallenges(ctx context.Context, inFlight *sync.WaitGroup) (isActive bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, u := range c.upstreams {
		c.syncWithPool(name, u)
		for _, e := range u.startDue(time.Now()) {
			send, addr := u.Send, e.status.Address
			inFlight.Go(func() {
				c.slots <- struct{}{}
				result := sendWithTimeout(ctx, send, addr)
				<-c.slots
				c.recordResult(u, e, result)
			})
		}
	}
	return c.hooks.Authenticate && len(c.upstreams) > 0
}

// syncWithPool gives an upstream's password check the current endpoints, and applies the check's decisions to the pool. c.mu is held.
func (c *Challenger) syncWithPool(name string, u *upstream) {
	if c.hooks.Authenticate && !u.OnlyOnDemand {
		u.setEndpoints(u.Pool.Status().Endpoints)
	} else {
		u.passwordCheck = passwordCheck{}
	}
	c.applyToPool(name, u)
}

// applyToPool tells the pool of an upstream which endpoints to withhold, and which ones need a device's login to prove that they do not
// refuse everybody. c.mu is held.
func (c *Challenger) applyToPool(name string, u *upstream) {
	c.exclude(name, u)
	u.Pool.WantLogin(u.awaitingLogin())
}

// recordResult stores a result, and wakes [Challenger.Run] to apply it. It drops the result if the endpoint has been removed meanwhile.
func (c *Challenger) recordResult(u *upstream, e *endpoint, result probe.ChallengeResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.endpoints[e.status.Address] == e {
		u.recordResult(e, result, time.Now())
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
	return sendWithTimeout(ctx, send, addr)
}

func sendWithTimeout(ctx context.Context, send func(context.Context, string) probe.ChallengeResult, addr string) probe.ChallengeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return send(ctx, addr)
}
